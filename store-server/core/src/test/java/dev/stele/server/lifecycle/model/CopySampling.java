// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Random walks through a {@link CopyWorld}, each of which ends with a recovery. */
public final class CopySampling {
  private static final int STEPS_MAX = 60;
  private static final int COPIES_MAX = 3;
  private static final int CHOICES = 1 << 10;
  private static final List<CopyStep.Kind> KINDS =
      Stream.of(CopyStep.Kind.values())
          .flatMap(kind -> IntStream.range(0, kind.weight).mapToObj(any -> kind))
          .toList();

  private final int size;
  private final int founders;
  private final @Nullable CopyMutant mutant;
  private boolean hasSilence;

  /**
   * @param limits those that have excused a violation
   */
  public record Result(Optional<String> counterexample, Set<Limit> limits) {}

  /**
   * @param founders how many members the cluster has at first. It grows to {@code size}
   */
  public CopySampling(int size, int founders, @Nullable CopyMutant mutant) {
    this.size = size;
    this.founders = founders;
    this.mutant = mutant;
  }

  /** In each walk, some machines come to withhold their answers. */
  public CopySampling withSilence() {
    hasSilence = true;
    return this;
  }

  /** Stops at the first counterexample, and removes the steps that it does not need. */
  public Result run(int walks, long seed) {
    return run(any -> true, walks, seed);
  }

  /** The first counterexample to {@code rule}. A mutant may also break others. */
  public Optional<String> violating(String rule, int walks, long seed) {
    return run(rule::equals, walks, seed).counterexample();
  }

  private Result run(Predicate<String> counts, int walks, long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    Set<Limit> limits = EnumSet.noneOf(Limit.class);
    for (int walk = 0; walk < walks; walk++) {
      CopyWorld world = new CopyWorld(size, founders, mutant);
      List<CopyStep> steps = walk(world, random);
      limits.addAll(world.rules.used);
      String rule = world.rules.violation;
      if (rule != null && counts.test(rule)) {
        return new Result(Optional.of(describe(rule, shrink(rule, steps))), limits);
      }
    }
    return new Result(Optional.empty(), limits);
  }

  private List<CopyStep> walk(CopyWorld world, SplittableRandom random) {
    CopyAccidents accidents = new CopyAccidents(world);
    List<CopyStep> steps = new ArrayList<>();
    int length = 1 + random.nextInt(STEPS_MAX);
    int copies = 1 + random.nextInt(COPIES_MAX);
    // Each walk leaves out some kinds, which makes long sequences of the others more likely.
    Set<CopyStep.Kind> omitted = EnumSet.noneOf(CopyStep.Kind.class);
    for (CopyStep.Kind kind : EnumSet.range(CopyStep.Kind.ANNOUNCE, CopyStep.Kind.RECOVER)) {
      if (random.nextInt(3) == 0) {
        omitted.add(kind);
      }
    }
    int firstCopy = random.nextInt(length);
    for (int tries = 0; steps.size() < length && tries < 50 * length; tries++) {
      CopyStep.Kind kind =
          hasSilence && random.nextInt(30) == 0
              ? CopyStep.Kind.WITHHOLD
              : KINDS.get(random.nextInt(KINDS.size()));
      int peers =
          random.nextInt(1 << size) | (random.nextBoolean() ? random.nextInt(1 << size) : 0);
      CopyStep step = new CopyStep(kind, random.nextInt(2 * size), peers, random.nextInt(CHOICES));
      boolean isDue = !kind.copies() || (copies > 0 && steps.size() >= firstCopy);
      if (isDue && !omitted.contains(kind) && accidents.allows(step)) {
        copies -= kind.copies() ? 1 : 0;
        steps.add(step);
        accidents.take(step);
      }
    }
    int running = CHOICES - 1;
    if (!random.nextBoolean()) {
      // Each bit is set in three of four draws.
      running = random.nextInt(CHOICES);
      running |= random.nextInt(CHOICES);
    }
    steps.add(new CopyStep(CopyStep.Kind.RECOVER, random.nextInt(2 * size), 0, running));
    accidents.take(steps.get(steps.size() - 1));
    return steps;
  }

  private List<CopyStep> shrink(String rule, List<CopyStep> steps) {
    for (int at = steps.size() - 1; at >= 0; at--) {
      List<CopyStep> fewer = new ArrayList<>(steps);
      fewer.remove(at);
      CopyWorld world = new CopyWorld(size, founders, mutant);
      fewer.forEach(new CopyAccidents(world)::take);
      if (rule.equals(world.rules.violation)) {
        return shrink(rule, fewer);
      }
    }
    return steps;
  }

  /** A clone is n0', and a log shows each entry's term, with a bar after the committed ones. */
  private String describe(String rule, List<CopyStep> steps) {
    StringBuilder text = new StringBuilder(rule).append(':');
    CopyWorld world = new CopyWorld(size, founders, mutant);
    for (CopyStep step : steps) {
      new CopyAccidents(world).take(step);
      text.append("\n  ").append(world.machines.get(step.machine()).name());
      text.append(' ').append(step.kind()).append(", reaching ");
      text.append(IntStream.range(0, size).filter(step::reaches).mapToObj(Config::id).toList());
      text.append(", choice ").append(step.choice()).append("\n      ").append(world);
    }
    return text.toString();
  }
}
