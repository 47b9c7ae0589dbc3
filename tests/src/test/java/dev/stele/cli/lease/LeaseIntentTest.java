// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.lease;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import dev.stele.cli.lease.Scenarios.Closing;
import dev.stele.cli.lease.Scenarios.Request;
import dev.stele.client.Calls;
import dev.stele.client.Keys;
import dev.stele.client.controller.Next;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import dev.stele.server.testing.LocalCluster;
import dev.stele.testsupport.AtOnce;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.function.ThrowingConsumer;

/**
 * A lease never outlives its owner's intent. Every method of the client that wins, closes or blocks
 * is combined with every way to abandon or close. TTLs are an hour, so only a release passes.
 */
@Tag("integration")
final class LeaseIntentTest {
  private static final Pattern GRANTS = Pattern.compile("Future<[\\w.]+(Handle|Grant)>");

  private static final Map<String, ThrowingConsumer<CompletableFuture<?>>> WAYS_TO_ABANDON =
      new TreeMap<>(
          Map.of(
              "cancel", future -> future.cancel(true),
              "orTimeout", future -> future.orTimeout(0, SECONDS).exceptionally(e -> null).join(),
              "cancel a derived stage", future -> future.thenApply(won -> won).cancel(true),
              "completeOnTimeout of a derived stage",
                  future -> future.thenApply(won -> 1).completeOnTimeout(0, 0, SECONDS).join(),
              "interrupt Calls.await", future -> interrupted(() -> Calls.await(future)),
              "interrupt a timed get", future -> interrupted(() -> future.get(1, SECONDS)),
              "interrupt a wait for a derived stage",
                  future ->
                      interrupted(() -> future.thenApply(won -> won).thenRun(() -> {}).get())));

  private static LocalCluster cluster;
  private static Scene stage;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster = LocalCluster.start(1);
    stage = new Scene(cluster.endpoints().get(0));
  }

  @AfterAll
  static void stop() {
    stage.observer.close();
    cluster.close();
  }

  @Test
  void everyMethodThatWinsClosesOrBlocksHasAScenario() {
    Set<String> covered = new HashSet<>(Scenarios.REQUESTS.keySet());
    Stream.of(Scenarios.CLOSINGS, Scenarios.WAITS)
        .flatMap(table -> table.keySet().stream())
        .forEach(name -> covered.add(name.replaceFirst(" .*", "")));
    List<String> methods =
        new ClassFileImporter()
                .withImportOption(location -> !location.contains("/internal/"))
                .withImportOption(location -> !location.contains("test-classes"))
                .importPackages("dev.stele.client")
                .stream()
                .map(JavaClass::reflect)
                .filter(type -> Modifier.isPublic(type.getModifiers()))
                .flatMap(type -> Arrays.stream(type.getDeclaredMethods()))
                .filter(LeaseIntentTest::winsClosesOrBlocks)
                .map(LeaseIntentTest::name)
                .toList();
    assertThat(covered)
        .as("the tables of Scenarios")
        .containsExactlyInAnyOrderElementsOf(Set.copyOf(methods));
  }

  private static boolean winsClosesOrBlocks(Method method) {
    boolean blocks =
        List.of(method.getExceptionTypes()).contains(InterruptedException.class)
            || (method.getName().startsWith("await")
                && !Future.class.isAssignableFrom(method.getReturnType()));
    return Modifier.isPublic(method.getModifiers())
        && (blocks || method.getName().equals("close") || wins(method));
  }

  private static boolean wins(Method method) {
    return GRANTS.matcher(method.getGenericReturnType().getTypeName()).find();
  }

  private static String name(Method method) {
    String name = method.getDeclaringClass().getSimpleName() + "." + method.getName();
    return wins(method)
        ? Arrays.stream(method.getParameterTypes())
            .map(Class::getSimpleName)
            .collect(Collectors.joining(",", name + "(", ")"))
        : name;
  }

  @TestFactory
  Stream<DynamicTest> everyAbandonedRequestKeepsNothing() {
    return WAYS_TO_ABANDON.entrySet().stream()
        .flatMap(way -> forEachRequest(way.getKey(), way.getValue()));
  }

  /** The client keeps each grant for seconds, so all requests wait at once. */
  @Test
  void aGrantThatNobodyCollectsIsGivenBack() {
    ThrowingConsumer<CompletableFuture<?>> timeOut =
        future ->
            assertThatThrownBy(() -> future.get(1, MILLISECONDS))
                .isInstanceOf(TimeoutException.class);
    List<DynamicTest> all = forEachRequest("a timed get", timeOut).toList();
    AtOnce.forEach(all.size(), i -> assertAll(all.get(i).getExecutable()));
  }

  /** The store grants the request, but its response is held back until the caller has given up. */
  private static Stream<DynamicTest> forEachRequest(
      String way, ThrowingConsumer<CompletableFuture<?>> abandon) {
    return each(
        Scenarios.REQUESTS,
        way,
        (scene, request) -> {
          CompletableFuture<?> future = granted(scene, request);
          abandon.accept(future);
          scene.resumeCallbacks();
          Scene.await(() -> request.isGivenBack(scene));
        });
  }

  private static CompletableFuture<?> granted(Scene scene, Request request) throws Exception {
    CompletableFuture<?> future = request.send(scene);
    // The callback can also be that of node discovery, a second after the first response.
    Scene.await(() -> scene.hasHeldBackCallback() && scene.holdsAnything());
    return future;
  }

  @TestFactory
  Stream<DynamicTest> aWaitThatTimedOutCanBeRepeated() {
    return each(
        Scenarios.REQUESTS,
        "two gets",
        (scene, request) -> {
          CompletableFuture<?> future = granted(scene, request);
          assertThatThrownBy(() -> future.get(1, MILLISECONDS))
              .isInstanceOf(TimeoutException.class);
          future.copy().cancel(true);
          scene.resumeCallbacks();
          assertThat(future.get(30, SECONDS)).isNotNull();
          scene.client.close();
          assertThat(request.isGivenBack(scene)).isFalse();
        });
  }

  @Test
  void anInterruptedWaiterLeavesTheQueue() throws Throwable {
    try (Scene scene = stage.next()) {
      scene.observer.leases().grant(scene.name, Scene.HOUR).join();
      CompletableFuture<?> future = scene.client.leases().acquire(scene.name, Scene.QUEUED);
      Scene.await(() -> scene.waiters() == 1);
      interrupted(() -> Calls.await(future));
      Scene.await(() -> scene.waiters() == 0);
    }
  }

  @TestFactory
  Stream<DynamicTest> everyClosingReleases() {
    return Stream.concat(closing(false), closing(true));
  }

  /** The client is closed right afterwards, as in try-with-resources. */
  private static Stream<DynamicTest> closing(boolean interrupted) {
    return each(
        Scenarios.CLOSINGS,
        interrupted ? "on an interrupted thread" : "normally",
        (scene, closing) -> {
          AutoCloseable owner = closing.open(scene);
          if (interrupted) {
            Thread.currentThread().interrupt();
          }
          owner.close();
          scene.client.close();
          assertThat(Thread.interrupted()).isEqualTo(interrupted);
          Scene.await(() -> !scene.holdsAnything());
        });
  }

  @Test
  void workThatStartsAfterItsTermDoesNotRun() {
    try (Scene scene = stage.next()) {
      scene.createPool();
      scene.observer.facts().put(Keys.desired(scene.name), DesiredState.replicas(1)).join();
      Queue<Runnable> queued = new ConcurrentLinkedQueue<>();
      Queue<String> ran = new ConcurrentLinkedQueue<>();
      scene
          .client
          .workers(scene.name)
          .ttl(Scene.TTL)
          .executor(queued::add)
          .start(job -> ran.add("job"));
      scene
          .client
          .controller(scene.name)
          .of(Kinds.DESIRED, scene.name)
          .ttl(Scene.TTL)
          .executor(queued::add)
          .start(pass -> {
            ran.add("reconciliation");
            return Next.done();
          });
      Scene.await(() -> queued.size() == 2);
      scene.client.close();
      queued.forEach(Runnable::run);
      assertThat(ran).isEmpty();
      Scene.await(() -> !scene.holdsAnything());
    }
  }

  @TestFactory
  Stream<DynamicTest> workCanCloseItsOwner() {
    return each(
        leading(),
        "from its own work",
        (scene, closing) -> {
          AutoCloseable owner = closing.open(scene);
          CompletableFuture<Boolean> heldAfterClose = new CompletableFuture<>();
          scene.runInWork(() -> {
            owner.close();
            return heldAfterClose.complete(scene.holdsAnything());
          });
          assertThat(heldAfterClose.get(25, SECONDS)).isFalse();
        });
  }

  private static Map<String, Closing> leading() {
    Map<String, Closing> leading = new TreeMap<>(Scenarios.CLOSINGS);
    leading.values().removeIf(closing -> !closing.runsWork());
    return leading;
  }

  @TestFactory
  Stream<DynamicTest> anInterruptEndsEveryWait() {
    return each(Scenarios.WAITS, "interrupted", (scene, wait) -> wait.accept(scene));
  }

  /** One process for each way to exit runs all scenarios. */
  @TestFactory
  Stream<DynamicTest> exitingReleases() {
    return Arrays.stream(ExitingProgram.Way.values())
        .map(way -> dynamicTest(way.name(), () -> exit(way)));
  }

  private static void exit(ExitingProgram.Way way) throws Exception {
    Process program =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-cp",
                System.getProperty("java.class.path"),
                ExitingProgram.class.getName(),
                cluster.endpoints().get(0),
                way.name())
            .redirectErrorStream(true)
            .start();
    try {
      List<String> lines = program.inputReader(UTF_8).lines().toList();
      assertThat(program.waitFor()).as("%s", lines).isZero();
      List<String> opened = lines.stream().filter(line -> line.startsWith("opened ")).toList();
      assertThat(opened).as("%s", lines).hasSameSizeAs(way.scenarios());
      assertThat(opened).noneMatch(line -> stage.holdsAnything(line.split(" ", -1)[1]));
    } finally {
      program.destroyForcibly();
    }
  }

  private interface Check<S> {
    void run(Scene scene, S scenario) throws Throwable;
  }

  private static <S> Stream<DynamicTest> each(Map<String, S> table, String how, Check<S> check) {
    return table.entrySet().stream()
        .map(row ->
            dynamicTest(
                row.getKey() + ": " + how,
                () -> {
                  try (Scene scene = stage.next()) {
                    check.run(scene, row.getValue());
                  } catch (Throwable e) {
                    throw new AssertionError(row.getKey() + ": " + how + ": " + e, e);
                  }
                }));
  }

  private static void interrupted(ThrowingCallable wait) {
    Thread.currentThread().interrupt();
    assertThatThrownBy(wait).isInstanceOf(InterruptedException.class);
  }
}
