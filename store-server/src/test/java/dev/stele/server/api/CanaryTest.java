// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.Requests.lease;
import static dev.stele.server.api.Requests.utf8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.MoreFiles;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.ClaimsGrpc;
import dev.stele.proto.v1.CreateWatch;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.HandOverLeaseRequest;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.ListRequest;
import dev.stele.proto.v1.ListResponse;
import dev.stele.proto.v1.Operation;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.ReleaseClaimRequest;
import dev.stele.proto.v1.ReleaseLeaseRequest;
import dev.stele.proto.v1.TakeoverClaimRequest;
import dev.stele.proto.v1.TxnRequest;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.proto.v1.WatchResponse.ResponseCase;
import dev.stele.server.TestTls;
import dev.stele.server.api.RawCall.Heard;
import dev.stele.server.common.MoreInTheLongRun;
import dev.stele.server.common.NodeTls.Mode;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClaimCommands.TakeOverClaim;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.watch.NamedWatchers.Seat;
import dev.stele.server.watch.Selector;
import dev.stele.server.watch.WatcherName;
import dev.stele.tls.TlsFiles;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import net.jqwik.api.lifecycle.AddLifecycleHook;
import net.jqwik.api.lifecycle.AfterContainer;
import net.jqwik.api.lifecycle.BeforeContainer;

/**
 * Callers ask for everything that they may not read, by every method and protocol. What is secret
 * has the canary in it, and so has each key that callers can't guess. No byte of what they get may
 * have it.
 */
@Tag("integration")
final class CanaryTest {
  private static final String CANARY = "canary-7f3a";

  /** What a caller may know, and what it can guess. */
  private static final List<String> TEXTS =
      List.of(
          "",
          "config/",
          "config/secret/",
          "config/secret/a",
          "config/open/",
          "config/open/a",
          "config",
          "lease/secret",
          "secret",
          "member/secret",
          "member/",
          "endpoint/",
          "claim/secret/1",
          "pool/secret",
          "kind/config",
          "stele-auth/",
          "stele-auth/mode",
          "stele-auth/grant/open",
          "open",
          "h:1",
          "~");

  private static final Set<ResponseCase> OPEN =
      Set.of(ResponseCase.CREATED, ResponseCase.INITIAL, ResponseCase.EVENTS);

  private static final RandomMessages MESSAGES = new RandomMessages(TEXTS, 30);

  private static TestNode node;

  /** With their rights: to some keys, to write all, and none. */
  private static final List<String> CALLERS = List.of("open", "writer", "nobody");

  private static final Map<String, Channel> JSON_CHANNELS = new TreeMap<>();
  private static Path certificates;

  @BeforeContainer
  static void start() throws Exception {
    certificates = Files.createTempDirectory("canary");
    TestTls authority = new TestTls(certificates, "test");
    node = TestNode.secured("n1", TestNode.LIMITS, authority.node("n1", Mode.ALLOW));
    for (String name : List.of("open", "writer", "nobody", "admin")) {
      TlsFiles client = authority.client(name);
      JSON_CHANNELS.put(name, node.jsonChannel(client, client.authorities()));
    }
    node.decide(new RaiseFeatureLevel(2));
    node.decide(new RaiseFeatureLevel(3));
    put("config/open/a", "open");
    put("config/secret/a", CANARY);
    put("config/secret/" + CANARY, CANARY);
    put("config/" + CANARY, "");
    put("config/open/b", "open");
    decide(new AcquireLease("secret", CANARY, 60_000, Bytes.utf8(CANARY)));
    decide(new AcquireLease(CANARY, CANARY, 60_000, Bytes.utf8(CANARY)));
    decide(new AcquireLease("own", "me", 60_000, Bytes.EMPTY));
    register();
    claim();
    Seat seat = (Seat) node.named.open(new WatcherName(CANARY, 1), Selector.ALL, Share.EXEMPT);
    seat.report(1, CANARY);
    String open = "read config/open/\nwrite config/open/\nread lease/open/\nwrite lease/open/";
    put("stele-auth/role/open", open);
    put("stele-auth/role/" + CANARY, "read config/" + CANARY);
    put("stele-auth/role/writer", open + "\nwrite /\nwrite watcher:*");
    for (String name : List.of("open", "writer", "admin")) {
      put("stele-auth/grant/" + name, "name " + identity(name) + "\nrole " + name);
    }
    put("stele-auth/mode", "enforce");
  }

  private static String identity(String name) {
    return "spiffe://test/client/" + name;
  }

  private static void register() {
    var member = MembersTest.registration("secret");
    member.getMemberBuilder().setAddress(CANARY + ":1").putLabels(CANARY, CANARY);
    var unused = MembersTest.members(node).register(member.build());
  }

  private static void claim() {
    var pool = dev.stele.proto.v1.Pool.newBuilder();
    pool.getNumbersBuilder().setFirst(1).setLast(9);
    var unused =
        node.facts().put(Requests.put("pool/secret").setBody(pool.build().toByteString()).build());
    long token = node.store.latest().fact(Key.of("lease/secret")).orElseThrow().modRevision();
    decide(new TakeOverClaim(Key.of("claim/secret/1"), 0, new LeaseRef("secret", token)));
  }

  @AfterContainer
  static void stop() throws IOException {
    node.close();
    MoreFiles.deleteRecursively(certificates);
    assertThat(node.faults).isEmpty();
  }

  private static void put(String key, String body) {
    decide(new Put(Key.of(key), Bytes.utf8(body), Expect.ANYTHING, Optional.empty(), List.of()));
  }

  private static void decide(Command command) {
    Principal self = new Principal("n1", Principal.Kind.NODE, "");
    assertThat(node.decide(new CallerCommand(self, command))).isNotInstanceOf(Refusal.class);
  }

  /** A JSON caller has a certificate, and a gRPC caller is forwarded by another node. */
  private static Channel channel(String name, Protocol protocol) {
    if (protocol == Protocol.JSON) {
      return JSON_CHANNELS.get(name);
    }
    Metadata headers = RawCall.peerHeaders("n2", TestNode.SECRET);
    Caller caller = new Caller(identity(name), Caller.Kind.CLIENT, "");
    headers.merge(RawCall.headers("stele-forwarded", "c1", "stele-caller", caller.text()));
    return ClientInterceptors.intercept(
        node.channel(), MetadataUtils.newAttachHeadersInterceptor(headers));
  }

  /** Decides writes and changes nothing, so that what is secret stays there. */
  private static CompletableFuture<Proposal> decideOnly(Command command, long deadlineNanos) {
    Stamp stamp = new Stamp(7, node.store.meta().storeTimeMillis() + 1, 0);
    Result result =
        EntryApplier.decide(node.store.latest(), stamp, List.of(command)).results().get(0);
    return CompletableFuture.completedFuture(new Proposal.Decided(result));
  }

  @Property(tries = 6)
  @AddLifecycleHook(MoreInTheLongRun.class)
  void noByteOfASecretComesBackWhateverIsAsked(@ForAll long seed) {
    Random random = new Random(seed);
    node.log = CanaryTest::decideOnly;
    node.server().rpcs().stream()
        .map(Rpc::method)
        .filter(method -> !method.getServiceName().startsWith("stele.peer."))
        .forEach(method -> {
          Message request = request(method, random);
          for (String name : CALLERS) {
            String reason = ask(method, request, name, Protocol.GRPC);
            if (Protocol.JSON.has(method)) {
              assertThat(ask(method, request, name, Protocol.JSON))
                  .as("%s by %s with %s", method.getFullMethodName(), name, request)
                  .isEqualTo(reason);
            }
          }
        });
  }

  private static Message request(MethodDescriptor<?, ?> method, Random random) {
    if (is(method, WatchGrpc.getWatchMethod())) {
      return random(CreateWatch.getDescriptor(), random);
    }
    if (is(method, PipelineGrpc.getExchangeMethod())) {
      return random(PipelineCall.getDescriptor(), random);
    }
    ProtoMethodDescriptorSupplier schema =
        (ProtoMethodDescriptorSupplier) method.getSchemaDescriptor();
    return random(schema.getMethodDescriptor().getInputType(), random);
  }

  private static Message random(Descriptor type, Random random) {
    return MESSAGES.next(type, random, 4);
  }

  /** Returns the reason for which the call failed; empty if it did not. */
  private static String ask(
      MethodDescriptor<?, ?> method, Message request, String caller, Protocol protocol) {
    Channel channel = channel(caller, protocol);
    // A caller that is rejected repeatedly is throttled.
    node.nanos.addAndGet(Duration.ofSeconds(1).toNanos());
    boolean waits = is(method, WatchGrpc.getAwaitAppliedMethod());
    node.gate = waits ? node.lateGate(50) : new TestNode.OpenGate();
    String answer;
    String reason = "";
    if (is(method, WatchGrpc.getWatchMethod())) {
      answer = watch(request, channel);
    } else if (is(method, PipelineGrpc.getExchangeMethod())) {
      answer = RawCall.listen(channel, method, batch(request)).bytes();
    } else {
      Heard heard = RawCall.listen(channel, method, request.toByteArray());
      answer = heard.bytes();
      reason = heard.reason();
    }
    assertThat(answer)
        .as("%s by %s with %s", method.getFullMethodName(), caller, request)
        .doesNotContain(CANARY);
    return reason;
  }

  /** The node has other forms of the same methods. */
  private static boolean is(MethodDescriptor<?, ?> one, MethodDescriptor<?, ?> other) {
    return one.getFullMethodName().equals(other.getFullMethodName());
  }

  private static byte[] batch(Message call) {
    return CallBatch.newBuilder()
        .addCalls(parse(PipelineCall.newBuilder(), call).setId(1))
        .build()
        .toByteArray();
  }

  private static <B extends Message.Builder> B parse(B builder, Message random) {
    try {
      builder.mergeFrom(random.toByteArray());
      return builder;
    } catch (InvalidProtocolBufferException e) {
      throw new AssertionError(e);
    }
  }

  /** All that a watch gets until it knows all that there is. */
  private static String watch(Message create, Channel channel) {
    StringBuilder all = new StringBuilder();
    try (WatchCall call = WatchCall.open(channel)) {
      call.send(parse(CreateWatch.newBuilder(), create).setWatchId(1));
      WatchResponse response = call.next();
      if (response.hasCreated()) {
        call.requestProgress(1);
      }
      while (OPEN.contains(response.getResponseCase())) {
        all.append(response.toByteString().toString(StandardCharsets.ISO_8859_1));
        response = call.next();
      }
      return all.append(response.toByteString().toString(StandardCharsets.ISO_8859_1)).toString();
    }
  }

  /** A writer learns whether its write succeeded, and the current revision. */
  @Property
  void rejectionsLeakNothingToAWriteOnlyCaller(@ForAll Protocol protocol) {
    node.log = CanaryTest::decideOnly;
    long wrong = 1;
    Map<MethodDescriptor<?, ?>, Message.Builder> writes =
        Map.of(
            LeasesGrpc.getAcquireMethod(), LeasesTest.acquire("secret", "me"),
            LeasesGrpc.getReleaseMethod(),
                ReleaseLeaseRequest.newBuilder().setLease(lease("secret", wrong)),
            LeasesGrpc.getHandOverMethod(),
                HandOverLeaseRequest.newBuilder().setLease(lease("secret", wrong)).setTo("me"),
            FactsGrpc.getPutMethod(), Requests.put("desired/new").setLease(lease("secret", wrong)),
            FactsGrpc.getDeleteMethod(), Requests.delete("claim/secret/1"),
            ClaimsGrpc.getTakeoverMethod(),
                TakeoverClaimRequest.newBuilder()
                    .setClaim("claim/secret/1")
                    .setEpoch(1)
                    .setLease(lease("own", own())),
            ClaimsGrpc.getReleaseMethod(),
                ReleaseClaimRequest.newBuilder()
                    .setClaim("claim/secret/1")
                    .setEpoch(1)
                    .setLease(lease("own", own())));
    writes.forEach((method, request) -> {
      Heard heard =
          RawCall.listen(channel("writer", protocol), method, request.build().toByteArray());
      assertThat(heard.reason())
          .as("%s: %s", method.getFullMethodName(), heard.status())
          .isIn("LEASE_HELD", "FENCED");
      assertThat(heard.bytes()).as("%s", method.getFullMethodName()).doesNotContain(CANARY);
    });
  }

  private static long own() {
    return node.store.latest().fact(Key.of("lease/own")).orElseThrow().modRevision();
  }

  /** The token of a page begins where a caller may not read. */
  @Property
  void aPageOfOthersCanNotBeTurned(@ForAll Protocol protocol) {
    ListRequest secret = Requests.list("config/secret/").setLimit(1).build();
    ListResponse first = FactsGrpc.newBlockingStub(channel("admin", protocol)).list(secret);
    assertThat(first.toString()).contains(CANARY);
    for (ListRequest.Builder next :
        List.of(
            secret.toBuilder(), Requests.list("config/open/"), Requests.list("config/open/a"))) {
      Heard heard =
          RawCall.listen(
              channel("open", protocol),
              FactsGrpc.getListMethod(),
              next.setPageToken(first.getNextPageToken()).build().toByteArray());
      assertThat(heard.reason()).isIn("FORBIDDEN", "INVALID_FIELD");
      assertThat(heard.bytes()).doesNotContain(CANARY);
    }
  }

  /** What the store keeps for retries is for who asked first. */
  @Property
  void anAnswerThatWasKeptForAnotherIsNotRepeated(@ForAll Protocol protocol) {
    node.log = node::apply;
    TxnRequest read =
        Requests.then(
                Requests.putStep("desired/kept"),
                Operation.newBuilder()
                    .setGet(Operation.Get.newBuilder().setKey(utf8("config/secret/a")))
                    .build())
            .setHeader(LeasesTest.tagged(1))
            .build();
    assertThat(FactsGrpc.newBlockingStub(channel("admin", protocol)).txn(read).toString())
        .contains(CANARY);
    CALLERS.forEach(name -> {
      Heard heard =
          RawCall.listen(channel(name, protocol), FactsGrpc.getTxnMethod(), read.toByteArray());
      assertThat(heard.status().isOk()).as(name).isFalse();
      assertThat(heard.bytes()).as(name).doesNotContain(CANARY);
    });
  }

  /** One call of a batch that may be made does not help the others. */
  @Example
  void pipelineLeaksNoMoreThanSingleCalls() {
    node.log = CanaryTest::decideOnly;
    Operation get =
        Operation.newBuilder()
            .setGet(Operation.Get.newBuilder().setKey(utf8("config/secret/a")))
            .build();
    PipelineCall[] calls = {
      ExchangeCall.get(1, Requests.get("config/secret/a")),
      ExchangeCall.txn(2, Requests.then(get)),
      ExchangeCall.txn(3, Requests.then(Requests.putStep("desired/a"), get)),
      ExchangeCall.txn(4, Requests.then().addElse(get)),
      ExchangeCall.txn(5, Requests.then().addCompares(Requests.compare("config/secret/a"))),
      ExchangeCall.get(6, Requests.get("config/open/a"))
    };
    for (String caller : List.of("open", "writer")) {
      try (ExchangeCall exchange = ExchangeCall.open(channel(caller, Protocol.GRPC))) {
        exchange.send(calls);
        for (int answers = 0; answers < calls.length; answers++) {
          ExchangeCall.Reported reported = exchange.next();
          assertThat(reported.answer().hasRefused())
              .as("%s", reported)
              .isEqualTo(reported.id() != 6);
        }
        assertThat(exchange.batches().toString()).doesNotContain(CANARY);
      }
    }
  }
}
