// SPDX-License-Identifier: Apache-2.0
package dev.stele.testsupport.tiers;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaAnnotation;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaCodeUnit;
import com.tngtech.archunit.core.domain.JavaMethod;
import com.tngtech.archunit.core.domain.JavaModifier;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds untagged tests whose result can depend on timing or chance. It follows each test's calls
 * through its fixtures and helpers. It does not enter production code, but knows the entry points
 * that open sockets or start processes.
 */
final class TierRule {
  private static final Pattern NONDETERMINISTIC =
      Pattern.compile(
          String.join(
              "|",
              // Sockets and processes.
              "java\\.net\\.(Server|Datagram)?Socket\\.|java\\.net\\.http\\.HttpClient",
              "java\\.nio\\.channels\\.\\w*SocketChannel\\.|javax\\.net\\..*SocketFactory\\.",
              "com\\.sun\\.net\\.httpserver\\.|org\\.openqa\\.|com\\.adobe\\.testing\\.",
              "io\\.grpc\\.(Grpc\\.new|ManagedChannelBuilder\\.for|ServerBuilder\\.for)",
              "io\\.grpc\\..*\\.Netty(Channel|Server)Builder\\.|.*\\.netty\\.bootstrap\\.",
              "java\\.lang\\.(ProcessBuilder\\.start|Runtime\\.exec)",
              "dev\\.stele\\.server\\.testing\\.(LocalCluster|StoreExtension|FreePorts)\\b",
              "dev\\.stele\\..*\\.(TcpProxy\\.<init>|ChildProcess\\.start)",
              "dev\\.stele\\..*\\.(StoreServer\\.start|StoreClient\\.connect)\\(",
              "dev\\.stele\\.client\\.StoreClientBuilder\\.(build|connect)\\(",
              // Real time, and waiting for other threads.
              "java\\.lang\\.System\\.(nanoTime|currentTimeMillis|gc)\\(",
              "java\\.lang\\.Thread\\.(sleep|start)\\(",
              "java\\.util\\.concurrent\\.(Executors\\.new|locks\\.LockSupport\\.park)",
              "java\\.util\\.concurrent\\.(TimeUnit\\.sleep|CompletableFuture\\.(run|supply)Async)",
              // A timeout on a future's result only guards against a hang.
              "java\\.util\\.concurrent\\.(?!CompletableFuture\\.get).*\\(.*TimeUnit|org\\.awaitility\\.",
              "org\\.(assertj|junit)\\..*\\.(succeedsWithin|failsWithin|assertTimeout)",
              // Randomness without a seed.
              "java\\.util\\.(Splittable)?Random\\.<init>\\(\\)|java\\.lang\\.Math\\.random",
              "java\\.util\\.concurrent\\.ThreadLocalRandom\\.",
              "java\\.util\\.Collections\\.shuffle\\(java\\.util\\.List\\)"));

  private static final Pattern TEST = Pattern.compile("\\w*Test|TestFactory|Property|Example");
  private static final Pattern FIXTURE = Pattern.compile("(Before|After)\\w+|Provide");

  private final JavaClasses testCode;
  private final Map<JavaCodeUnit, Optional<String>> directUses = new HashMap<>();
  private final Map<JavaCodeUnit, List<JavaCodeUnit>> callees = new HashMap<>();
  private final Map<String, Boolean> verdicts = new HashMap<>();

  TierRule(JavaClasses testCode) {
    this.testCode = testCode;
  }

  /** For each offending test of this class, one use that makes it nondeterministic. */
  Map<String, String> violationsIn(JavaClass type) {
    Map<String, String> violations = new TreeMap<>();
    List<JavaClass> context = contextOf(type);
    if (type.getModifiers().contains(JavaModifier.ABSTRACT)
        || context.stream().anyMatch(it -> hasTier(it.getAnnotations().stream()))) {
      return violations;
    }
    for (JavaMethod test : type.getAllMethods()) {
      if (isAnnotated(test, TEST) && !hasTier(test.getAnnotations().stream())) {
        List<JavaCodeUnit> roots = new ArrayList<>(List.of(test));
        context.forEach(it -> fixturesOf(it).forEach(roots::add));
        firstUse(roots)
            .or(() -> context.stream().flatMap(TierRule::extensionUses).findFirst())
            .ifPresent(use -> violations.put(type.getName() + "#" + test.getName(), use));
      }
    }
    return violations;
  }

  /** The classes whose tags and fixtures apply to the tests of this one. */
  private List<JavaClass> contextOf(JavaClass type) {
    List<JavaClass> context = new ArrayList<>(type.getClassHierarchy());
    context.removeIf(it -> !testCode.contain(it.getName()));
    type.getEnclosingClass().ifPresent(outer -> context.addAll(contextOf(outer)));
    return context;
  }

  private static Stream<JavaCodeUnit> fixturesOf(JavaClass type) {
    return type.getCodeUnits().stream().filter(it -> !it.isMethod() || isAnnotated(it, FIXTURE));
  }

  private static Stream<String> extensionUses(JavaClass type) {
    return type.getAnnotations().stream()
        .flatMap(it -> it.get("value").stream())
        .flatMap(it -> it instanceof JavaClass[] classes ? Arrays.stream(classes) : Stream.empty())
        .map(JavaClass::getName)
        .filter(name -> NONDETERMINISTIC.matcher(name).lookingAt());
  }

  private Optional<String> firstUse(List<JavaCodeUnit> roots) {
    Set<JavaCodeUnit> seen = new HashSet<>(roots);
    Queue<JavaCodeUnit> queue = new ArrayDeque<>(roots);
    while (!queue.isEmpty()) {
      JavaCodeUnit unit = queue.remove();
      Optional<String> use = directUses.computeIfAbsent(unit, this::directUse);
      if (use.isPresent()) {
        return use;
      }
      for (JavaCodeUnit callee : callees.computeIfAbsent(unit, this::calleesOf)) {
        if (seen.add(callee)) {
          queue.add(callee);
        }
      }
    }
    return Optional.empty();
  }

  private List<JavaCodeUnit> calleesOf(JavaCodeUnit unit) {
    return unit.getAccessesFromSelf().stream()
        .flatMap(TierRule::reachedBy)
        .filter(it -> testCode.contain(it.getOwner().getName()))
        .distinct()
        .toList();
  }

  private boolean isNondeterministic(String target) {
    return verdicts.computeIfAbsent(target, it -> NONDETERMINISTIC.matcher(it).lookingAt());
  }

  private Optional<String> directUse(JavaCodeUnit unit) {
    return unit.getAccessesFromSelf().stream()
        .filter(it -> isNondeterministic(it.getTarget().getFullName()))
        .map(it -> it.getTarget().getFullName() + " " + it.getSourceCodeLocation())
        .sorted()
        .findFirst();
  }

  private static Stream<JavaCodeUnit> reachedBy(JavaAccess<?> access) {
    JavaClass owner = access.getTargetOwner();
    List<JavaCodeUnit> reached = new ArrayList<>();
    owner.getStaticInitializer().ifPresent(reached::add);
    if (access.getTarget().resolveMember().orElse(null) instanceof JavaCodeUnit target) {
      reached.add(target);
      if (target.isConstructor()) {
        // Any code can call these through a supertype.
        owner.getMethods().stream().filter(TierRule::mayOverride).forEach(reached::add);
      }
    }
    return reached.stream();
  }

  /** Supertypes from libraries are known only by name, so they may have any public method. */
  private static boolean mayOverride(JavaMethod method) {
    JavaClass owner = method.getOwner();
    return Stream.concat(
            owner.getAllRawSuperclasses().stream(), owner.getAllRawInterfaces().stream())
        .filter(type -> !type.isEquivalentTo(Object.class))
        .anyMatch(type ->
            type.isFullyImported()
                ? type.getMethods().stream().anyMatch(it -> it.getName().equals(method.getName()))
                : method.getModifiers().contains(JavaModifier.PUBLIC));
  }

  private static boolean isAnnotated(JavaCodeUnit unit, Pattern name) {
    return unit.getAnnotations().stream()
        .anyMatch(it -> name.matcher(it.getRawType().getSimpleName()).matches());
  }

  private static boolean hasTier(Stream<? extends JavaAnnotation<?>> annotations) {
    return annotations
        .filter(it -> it.getRawType().getSimpleName().startsWith("Tag"))
        .flatMap(it -> it.get("value").stream())
        .anyMatch(value ->
            value instanceof JavaAnnotation<?>[] repeated
                ? hasTier(Arrays.stream(repeated))
                : value.equals("integration") || value.equals("long"));
  }
}
