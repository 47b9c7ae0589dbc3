// SPDX-License-Identifier: Apache-2.0
package dev.stele.server;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.assignableTo;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.simpleName;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.AccessTarget.CodeUnitAccessTarget;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.core.importer.ImportOption.DoNotIncludeTests;
import com.tngtech.archunit.core.importer.Location;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import dev.stele.server.admission.CallerQuotas;
import dev.stele.server.admission.DiskSpaceGuard;
import dev.stele.server.admission.MemberReports;
import dev.stele.server.admission.WriteAdmission;
import dev.stele.server.consensus.ratis.patch.RatisInternals;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.membership.QuestionCodec;
import dev.stele.server.request.RequestLayer;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.ClassEntry;
import java.lang.classfile.constantpool.InvokeDynamicEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.WeakHashMap;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** The directions that never break. A package that does not exist yet breaks none of them. */
@AnalyzeClasses(
    packages = "dev.stele.server",
    importOptions = {DoNotIncludeTests.class, ArchitectureTest.NoTestJars.class})
final class ArchitectureTest {
  static final class NoTestJars implements ImportOption {
    @Override
    public boolean includes(Location location) {
      return !location.contains("-tests.jar");
    }
  }

  private static final String CORE = "dev.stele.server.core..";
  private static final String PORT = "dev.stele.server.port..";
  private static final String LIFECYCLE = "dev.stele.server.lifecycle..";
  private static final String COMMON = "dev.stele.server.common..";
  private static final String NET = "dev.stele.server.net..";
  private static final String STORAGE = "dev.stele.server.storage..";
  private static final String CONSENSUS = "dev.stele.server.consensus..";
  private static final String MEMBERSHIP = "dev.stele.server.membership..";
  private static final String LEASE = "dev.stele.server.lease..";
  private static final String MAINTENANCE = "dev.stele.server.maintenance..";
  private static final String INTEGRITY = "dev.stele.server.integrity..";
  private static final String WATCH = "dev.stele.server.watch..";
  private static final String ADMISSION = "dev.stele.server.admission..";
  private static final String REQUEST = "dev.stele.server.request..";
  private static final String TRANSPORT = "dev.stele.server.transport..";
  private static final String API = "dev.stele.server.api..";
  private static final String PEER = "dev.stele.server.peer..";
  private static final String DIAGNOSTICS = "dev.stele.server.diagnostics..";
  private static final String GRPC = "dev.stele.server.api.grpc..";
  private static final String ETCD = "dev.stele.server.api.etcd..";
  private static final String JSON = "dev.stele.server.api.json..";
  private static final String CONSOLE = "dev.stele.server.api.console..";
  private static final String RELAY = "dev.stele.server.relay..";
  private static final String BOOT = "dev.stele.server.boot..";
  private static final String TESTING = "dev.stele.server.testing..";

  /** Null annotations are allowed everywhere: they leave no trace at run time. */
  private static final String NULLNESS = "org.jspecify.annotations..";

  @ArchTest
  static final ArchRule coreImportsTheJdkOnly =
      classes()
          .that()
          .resideInAPackage(CORE)
          .should()
          .onlyDependOnClassesThat()
          .resideInAnyPackage("java..", CORE, NULLNESS)
          .allowEmptyShould(true);

  @ArchTest
  static final ArchRule coreTouchesNothingThatDiffersBetweenReplicas =
      noClasses()
          .that()
          .resideInAPackage(CORE)
          .should()
          .dependOnClassesThat(
              resideInAnyPackage(
                      "java.util.concurrent..",
                      "java.util.logging..",
                      "java.net..",
                      "java.nio.file..")
                  .or(
                      assignableTo(Thread.class)
                          .or(assignableTo(ThreadLocal.class))
                          .or(assignableTo(RandomGenerator.class))
                          .or(assignableTo(java.time.Clock.class))))
          .because("a replica that reads a clock, a random number or a thread decides differently")
          .allowEmptyShould(true);

  @ArchTest
  static final ArchRule coreKnowsNoHashOrder =
      noClasses()
          .that()
          .resideInAPackage(CORE)
          .should()
          .dependOnClassesThat(describe("are hash-ordered", ArchitectureTest::isHashOrdered))
          .because("the order of a hash table is no one's decision")
          .allowEmptyShould(true);

  @ArchTest
  static final ArchRule coreCallsNothingThatDiffersBetweenReplicas =
      noClasses()
          .that()
          .resideInAPackage(CORE)
          .should()
          .accessTargetWhere(impureAccess())
          .because("core is a function of view, stamp and command")
          .allowEmptyShould(true);

  @ArchTest
  static final ArchRule lifecycleRulesHaveNoIoClockOrThread =
      classes()
          .that()
          .resideInAPackage(LIFECYCLE)
          .and()
          .doNotHaveSimpleName("Lifecycle")
          .should()
          .onlyDependOnClassesThat(
              resideInAnyPackage(
                      "",
                      "java.lang",
                      "java.lang.invoke",
                      "java.util",
                      "java.util.function",
                      "java.util.regex",
                      "java.util.stream",
                      CORE,
                      PORT,
                      LIFECYCLE,
                      NULLNESS)
                  .and(
                      not(
                          assignableTo(Thread.class)
                              .or(assignableTo(System.class))
                              .or(assignableTo(RandomGenerator.class))
                              .or(simpleName("Ticker")))));

  @ArchTest
  static final ArchRule portImportsCoreOnly =
      classes()
          .that()
          .resideInAPackage(PORT)
          .should()
          .onlyDependOnClassesThat()
          .resideInAnyPackage("java..", "javax.crypto..", CORE, PORT, NULLNESS)
          .allowEmptyShould(true);

  @ArchTest
  static final ArchRule commonUsesPorts =
      nothingIn(
          COMMON,
          STORAGE,
          CONSENSUS,
          LEASE,
          MAINTENANCE,
          INTEGRITY,
          WATCH,
          ADMISSION,
          REQUEST,
          TRANSPORT,
          API,
          PEER,
          DIAGNOSTICS);

  @ArchTest
  static final ArchRule storageServesPortsAndKnowsNoNeighbour =
      nothingIn(
          STORAGE,
          CONSENSUS,
          LEASE,
          MAINTENANCE,
          INTEGRITY,
          WATCH,
          ADMISSION,
          REQUEST,
          TRANSPORT,
          API,
          PEER,
          DIAGNOSTICS);

  @ArchTest
  static final ArchRule consensusServesPortsAndKnowsNoNeighbour =
      nothingIn(
          CONSENSUS,
          STORAGE,
          LEASE,
          MAINTENANCE,
          INTEGRITY,
          WATCH,
          ADMISSION,
          REQUEST,
          TRANSPORT,
          API,
          PEER,
          DIAGNOSTICS);

  @ArchTest
  static final ArchRule membershipUsesLifecycleAndPorts =
      classes()
          .that()
          .resideInAPackage(MEMBERSHIP)
          .should()
          .onlyDependOnClassesThat(
              resideInAnyPackage(CORE, PORT, LIFECYCLE, MEMBERSHIP)
                  .or(not(resideInAnyPackage("dev.stele.server.."))));

  @ArchTest
  static final ArchRule onlyOneCodecReadsOrWritesPeerQuestions =
      noClasses()
          .that()
          .doNotBelongToAnyOf(QuestionCodec.class)
          .should()
          .accessTargetWhere(
              describe(
                  "reads or writes a message of Peer.Belonging",
                  access ->
                      access
                          .getTargetOwner()
                          .getName()
                          .matches(
                              "dev\\.stele\\.proto\\.peer\\.v1\\.(Belonging|RejoinQuery|Sighting).*")))
          .because("only the fields that are set tell its questions apart");

  @ArchTest
  static final ArchRule leaseUsesPorts =
      nothingIn(LEASE, STORAGE, CONSENSUS, REQUEST, TRANSPORT, API, PEER, DIAGNOSTICS);

  @ArchTest
  static final ArchRule maintenanceUsesPorts =
      nothingIn(
          MAINTENANCE,
          STORAGE,
          CONSENSUS,
          LEASE,
          WATCH,
          ADMISSION,
          REQUEST,
          TRANSPORT,
          API,
          PEER,
          DIAGNOSTICS);

  @ArchTest
  static final ArchRule integrityUsesPorts =
      nothingIn(
          INTEGRITY,
          STORAGE,
          CONSENSUS,
          LEASE,
          MAINTENANCE,
          WATCH,
          ADMISSION,
          REQUEST,
          TRANSPORT,
          API,
          PEER,
          DIAGNOSTICS);

  @ArchTest
  static final ArchRule watchUsesPorts =
      nothingIn(WATCH, STORAGE, CONSENSUS, REQUEST, TRANSPORT, API, PEER, DIAGNOSTICS);

  @ArchTest
  static final ArchRule admissionUsesPorts =
      nothingIn(ADMISSION, STORAGE, CONSENSUS, REQUEST, TRANSPORT, API, PEER, DIAGNOSTICS);

  /** With the rules for gRPC and Protobuf below, this keeps the layer free of any protocol. */
  @ArchTest
  static final ArchRule requestKnowsNoListener =
      nothingIn(REQUEST, STORAGE, CONSENSUS, TRANSPORT, API, PEER, DIAGNOSTICS);

  @ArchTest
  static final ArchRule onlyBootBuildsTheRequestLayer = onlyBuiltIn(BOOT, RequestLayer.class);

  @ArchTest
  static final ArchRule listenersShareAdmissionAndQuotas =
      onlyBuiltIn(
          REQUEST,
          WriteAdmission.class,
          CallerQuotas.class,
          DiskSpaceGuard.class,
          MemberReports.class);

  @ArchTest
  static final ArchRule transportKnowsNoProtocol =
      nothingIn(TRANSPORT, STORAGE, CONSENSUS, API, PEER, DIAGNOSTICS);

  @ArchTest
  static final ArchRule onlyOneAdapterUsesGrpcsServer =
      noClasses()
          .that()
          .haveNameNotMatching(".*\\.BuiltInServices(\\$.*)?")
          .should()
          .dependOnClassesThat()
          .haveNameMatching("io\\.grpc\\.(Server(Call|Interceptor).*|Context\\$Key|Contexts)")
          .because("the transport has its own call model");

  @ArchTest
  static final ArchRule transportNeverTestsTheNameOfAMethod =
      noClasses()
          .that()
          .resideInAPackage(TRANSPORT)
          .and()
          .haveNameNotMatching(".*\\.(Rpc|Dispatcher|PeerClient)")
          .should()
          .accessTargetWhere(
              describe(
                  "names a method",
                  access ->
                      access.getTargetOwner().getSimpleName().endsWith("Grpc")
                          || (access.getTargetOwner().isEquivalentTo(MethodDescriptor.class)
                              && access.getName().endsWith("Name"))))
          .because("the properties of a method are columns of the RPC tables");

  @ArchTest static final ArchRule apiUsesPorts = nothingIn(API, STORAGE, CONSENSUS);

  @ArchTest static final ArchRule grpcKnowsNoOtherProtocol = nothingIn(GRPC, ETCD, JSON, CONSOLE);

  @ArchTest static final ArchRule etcdKnowsNoOtherProtocol = nothingIn(ETCD, GRPC, JSON, CONSOLE);

  @ArchTest static final ArchRule jsonKnowsOnlyGrpc = nothingIn(JSON, ETCD, CONSOLE);

  @ArchTest static final ArchRule consoleKnowsOnlyJson = nothingIn(CONSOLE, GRPC, ETCD);

  @ArchTest static final ArchRule peerUsesPorts = nothingIn(PEER, STORAGE, CONSENSUS, API);

  @ArchTest
  static final ArchRule diagnosticsUsesPorts = nothingIn(DIAGNOSTICS, STORAGE, CONSENSUS, API);

  @ArchTest
  static final ArchRule relayServesPorts =
      nothingIn(RELAY, STORAGE, LEASE, WATCH, REQUEST, TRANSPORT, API, PEER, DIAGNOSTICS);

  @ArchTest static final ArchRule onlyBootImportsRelay = onlyIn(RELAY, RELAY, BOOT);

  @ArchTest static final ArchRule onlyTestingImportsBoot = onlyIn(BOOT, BOOT, TESTING);

  @ArchTest static final ArchRule nothingImportsTesting = onlyIn(TESTING, TESTING);

  @ArchTest static final ArchRule rocksDbOnlyInStorage = onlyIn("org.rocksdb..", STORAGE);

  @ArchTest static final ArchRule ratisOnlyInConsensus = onlyIn("org.apache.ratis..", CONSENSUS);

  /** Each one makes an upgrade of Ratis harder, so this number may only fall. */
  @ArchTest
  static void thePrivateMembersOfRatisAreCapped(JavaClasses classes) {
    JavaClass internals = classes.get(RatisInternals.class);
    assertThat(
            Stream.of("method", "field")
                .flatMap(lookup ->
                    internals.getMethods().stream().filter(it -> it.getName().equals(lookup)))
                .flatMap(lookup -> lookup.getCallsOfSelf().stream()))
        .as("lookups of private members; see docs/internals/ratis-patches.md")
        .hasSize(35)
        .allMatch(call -> call.getOrigin().isConstructor());
    assertThat(internals.getMethodCallsFromSelf())
        .filteredOn(call -> call.getName().startsWith("getDeclared"))
        .extracting(call -> call.getOrigin().getName())
        .containsOnly("method", "field");
  }

  @ArchTest
  static final ArchRule onlyOneClassUsesPrivateMembers =
      noClasses()
          .that()
          .doNotBelongToAnyOf(RatisInternals.class)
          .should()
          .accessTargetWhere(
              describe(
                  "looks up or opens a private member",
                  access ->
                      access.getTargetOwner().getPackageName().startsWith("java.lang")
                          && access
                              .getName()
                              .matches("getDeclared.*|(set|trySet)Accessible|privateLookupIn")))
          .because("that class verifies every such member at startup");

  @ArchTest
  static final ArchRule grpcOnlyAtTheEdges =
      onlyIn("io.grpc..", NET, TRANSPORT, API, PEER, DIAGNOSTICS, CONSENSUS, MEMBERSHIP, RELAY);

  @ArchTest
  static final ArchRule nettyOnlyAtTheEdges =
      onlyIn("io.netty..", NET, TRANSPORT, API, DIAGNOSTICS, CONSENSUS);

  @ArchTest
  static final ArchRule peerConnectionsComeFromOneFactory =
      noClasses()
          .that()
          .resideOutsideOfPackages(NET, CONSOLE)
          .and()
          .haveNameNotMatching(".*\\.(LinkProxy|TcpProxy)")
          .should()
          .accessTargetWhere(
              describe(
                  "creates a gRPC channel or a socket",
                  access ->
                      access.getName().matches("forTarget|forAddress|newChannelBuilder.*")
                          || (access.getTargetOwner().isEquivalentTo(Socket.class)
                              && access.getName().equals("<init>"))))
          .because("they would use the JVM's proxy");

  @ArchTest
  static final ArchRule namesGoThroughTheResolver =
      noClasses()
          .that()
          .resideOutsideOfPackage("dev.stele.server.testing..")
          .should()
          .callConstructor(InetSocketAddress.class, String.class, int.class)
          .orShould()
          .callMethod(InetAddress.class, "getAllByName", String.class)
          .because("only HostResolver keeps addresses while DNS fails");

  @ArchTest
  static final ArchRule protobufOnlyAtTheEdges =
      onlyIn(
          "com.google.protobuf..", TRANSPORT, API, PEER, DIAGNOSTICS, CONSENSUS, MEMBERSHIP, RELAY);

  @ArchTest
  static final ArchRule messagesOnlyAtTheEdges =
      onlyIn("dev.stele.proto..", TRANSPORT, API, PEER, DIAGNOSTICS, CONSENSUS, MEMBERSHIP, RELAY);

  @ArchTest
  static final ArchRule serverNeverImportsItsClients =
      noClasses()
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(
              "dev.stele.client..", "dev.stele.cli..", "dev.stele.bench..", "dev.stele.jepsen..")
          .allowEmptyShould(true);

  /** Commands declare what others need to know, so a new one cannot fall through a chain. */
  @ArchTest
  static void noClassTestsForSeveralCommands(JavaClasses classes) throws IOException {
    Map<String, Set<String>> tested = new TreeMap<>();
    for (JavaClass type : classes) {
      List<JavaClass> targets = new ArrayList<>();
      type.getInstanceofChecks().forEach(check -> targets.add(check.getRawType()));
      switchLabels(type).stream().filter(classes::contain).map(classes::get).forEach(targets::add);
      for (JavaClass target : targets) {
        boolean isWrapper =
            target.isEquivalentTo(CallerCommand.class)
                || target.isEquivalentTo(IdempotentWrite.class);
        if (target.isAssignableTo(Command.class) && !isWrapper) {
          tested
              .computeIfAbsent(type.getName().split("\\$", -1)[0], file -> new TreeSet<>())
              .add(target.getSimpleName());
        }
      }
    }
    assertThat(tested)
        .isNotEmpty()
        .allSatisfy((file, commands) -> assertThat(commands).as(file).hasSize(1));
  }

  /** The types in a class's pattern switches. ArchUnit does not read these bootstrap arguments. */
  private static List<String> switchLabels(JavaClass type) throws IOException {
    List<String> labels = new ArrayList<>();
    try (InputStream in = type.getSource().orElseThrow().getUri().toURL().openStream()) {
      for (PoolEntry entry : ClassFile.of().parse(in.readAllBytes()).constantPool()) {
        if (entry instanceof InvokeDynamicEntry site && site.name().equalsString("typeSwitch")) {
          for (PoolEntry argument : site.bootstrap().arguments()) {
            if (argument instanceof ClassEntry label) {
              labels.add(label.asInternalName().replace('/', '.'));
            }
          }
        }
      }
    }
    return labels;
  }

  private static ArchRule nothingIn(String home, String... strangers) {
    return noClasses()
        .that()
        .resideInAPackage(home)
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage(strangers)
        .allowEmptyShould(true);
  }

  private static ArchRule onlyIn(String guarded, String... homes) {
    return noClasses()
        .that()
        .resideOutsideOfPackages(homes)
        .should()
        .dependOnClassesThat()
        .resideInAPackage(guarded)
        .allowEmptyShould(true);
  }

  private static ArchRule onlyBuiltIn(String home, Class<?>... types) {
    return noClasses()
        .that()
        .resideOutsideOfPackage(home)
        .should()
        .callConstructorWhere(
            describe(
                "builds " + List.of(types),
                call -> Stream.of(types).anyMatch(call.getTargetOwner()::isEquivalentTo)));
  }

  private static boolean isHashOrdered(JavaClass type) {
    return type.isEquivalentTo(HashMap.class)
        || type.isEquivalentTo(HashSet.class)
        || type.isAssignableTo(IdentityHashMap.class)
        || type.isAssignableTo(WeakHashMap.class);
  }

  private static DescribedPredicate<JavaAccess<?>> impureAccess() {
    return describe(
        "reads a clock, a random number or the machine's language, or leads to hash order",
        ArchitectureTest::isImpure);
  }

  private static boolean isImpure(JavaAccess<?> access) {
    String owner = access.getTargetOwner().getName();
    String method = access.getName();
    return switch (owner) {
      case "java.lang.System" ->
          Set.of("currentTimeMillis", "nanoTime", "identityHashCode", "getenv", "getProperty")
              .contains(method);
      // They write numbers in the digits of the machine's language; "…" + number does not.
      case "java.lang.String" -> Set.of("format", "formatted").contains(method);
      case "java.util.Locale" -> method.equals("getDefault");
      case "java.lang.Math", "java.lang.StrictMath" -> method.equals("random");
      case "java.util.UUID" -> method.equals("randomUUID");
      case "java.util.Map" -> Set.of("of", "ofEntries", "copyOf").contains(method);
      case "java.util.Set" -> Set.of("of", "copyOf").contains(method);
      case "java.util.Collection" -> method.equals("parallelStream");
      case "java.util.stream.Collectors" -> collectsIntoHashOrder(access);
      default ->
          (owner.startsWith("java.time.") && method.equals("now"))
              || (owner.startsWith("java.util.stream.") && method.equals("parallel"));
    };
  }

  private static boolean collectsIntoHashOrder(JavaAccess<?> access) {
    boolean hashByDefault =
        Set.of("toMap", "groupingBy", "toSet", "toUnmodifiableSet", "toUnmodifiableMap")
            .contains(access.getName());
    boolean ownContainer =
        access.getTarget() instanceof CodeUnitAccessTarget target
            && target.getRawParameterTypes().stream()
                .anyMatch(type -> type.isEquivalentTo(Supplier.class));
    return hashByDefault && !ownContainer;
  }
}
