// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Principal.Kind;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClaimCommands.DrainClaim;
import dev.stele.server.core.command.ClaimCommands.EndDrain;
import dev.stele.server.core.command.ClaimCommands.NextClaim;
import dev.stele.server.core.command.ClaimCommands.ReleaseClaim;
import dev.stele.server.core.command.ClaimCommands.TakeOverClaim;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.ExpireSessions;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.EtcdCompact;
import dev.stele.server.core.command.EtcdCompare;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.LeaseCommands.AcquireLease;
import dev.stele.server.core.command.LeaseCommands.CheckpointLease;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.command.LeaseCommands.HandOverLease;
import dev.stele.server.core.command.LeaseCommands.ReleaseLease;
import dev.stele.server.core.command.MemberCommands.DeregisterMember;
import dev.stele.server.core.command.MemberCommands.RegisterMember;
import dev.stele.server.core.command.MemberCommands.UpdateMember;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Compare;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.BodyType;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.KindPolicyCodec;
import dev.stele.server.core.kind.MemberRecord;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.FactPage;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.MapStateStore;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What each command needs, and that the log decides it. */
final class CommandRightsTest {
  private static final Principal NODE = new Principal("n1", Kind.NODE, "");
  private static final Principal ALICE = new Principal("alice", Kind.CLIENT, "");
  private static final LeaseRef LEASE = new LeaseRef("l", 1);
  private static final LeaseRef MEMBER = new LeaseRef("member/m", 1);
  private static final Key CLAIM = Key.of("claim/p/7");
  private static final Bytes EMPTY = Bytes.EMPTY;

  private MapStateStore store = new MapStateStore();
  private long index;

  @AfterEach
  void close() {
    store.close();
  }

  private void restart() {
    store.close();
    store = new MapStateStore();
    index = 0;
  }

  private void form(int level) {
    restart();
    decide(new FormCluster(new ClusterIdentity("c", 0), level, new TreeMap<>()));
  }

  private List<Result> decide(Command... commands) {
    EntryApplier.Decided decided =
        EntryApplier.decide(store.latest(), new Stamp(1, 0, 0), List.of(commands));
    store.commit(new LogPosition(1, index++), decided.effects());
    return decided.results();
  }

  private static Command allow(String... rules) {
    return permission("role/r", String.join("\n", rules));
  }

  private static Command permission(String name, String body) {
    return new CallerCommand(NODE, put("stele-auth/" + name, body));
  }

  private void enforce(String... rules) {
    form(3);
    assertThat(
            decide(
                permission("mode", "enforce"),
                permission("grant/g", "name alice\nrole r"),
                allow(rules)))
        .allSatisfy(result -> assertThat(result).isInstanceOf(Put.Written.class));
  }

  /** Each command, and everything that its caller must be allowed to do. */
  private static Map<Command, List<String>> needs() {
    MemberRecord member =
        new MemberRecord("h:1", 0, new TreeMap<>(), MemberRecord.Health.HEALTHY, new TreeMap<>());
    Map<Command, List<String>> needs = new LinkedHashMap<>();
    needs.put(
        new Put(Key.of("config/a"), EMPTY, Expect.ANYTHING, Optional.of(LEASE), List.of(MEMBER)),
        List.of("write config/a", "write lease/l", "read lease/member/m"));
    needs.put(
        new Delete(KeyRange.prefix(Bytes.utf8("config/a/")), OptionalLong.empty(), List.of(MEMBER)),
        List.of("write config/a/", "read lease/member/m"));
    needs.put(
        txn(),
        List.of(
            "read lease/l",
            "read config/compared",
            "write config/put",
            "write lease/member/m",
            "write config/deleted/",
            "read config/got",
            "read config/listed/"));
    needs.put(new AcquireLease("l", "h", 1_000, EMPTY), List.of("write lease/l"));
    needs.put(new ReleaseLease(LEASE), List.of("write lease/l"));
    needs.put(new HandOverLease(LEASE, "b"), List.of("write lease/l"));
    RegisterMember.Endpoint endpoint = new RegisterMember.Endpoint(Key.of("endpoint/s/m"), EMPTY);
    List<String> registered = List.of("write member/m", "write lease/member/m");
    needs.put(
        new RegisterMember("m", member, 1_000, List.of(endpoint)),
        List.of("write member/m", "write lease/member/m", "write endpoint/s/m"));
    needs.put(
        new UpdateMember(MEMBER, Optional.empty(), Optional.empty(), Optional.empty()), registered);
    needs.put(new DeregisterMember(MEMBER), registered);
    needs.put(new NextClaim("p", LEASE), List.of("write claim/p/", "write lease/l"));
    needs.put(new TakeOverClaim(CLAIM, 0, LEASE), List.of("write claim/p/7", "write lease/l"));
    needs.put(new DrainClaim(CLAIM, OptionalLong.empty(), 1), List.of("write claim/p/7"));
    needs.put(
        new ReleaseClaim(CLAIM, 0, LEASE, false), List.of("write claim/p/7", "write lease/l"));
    needs.put(new Compact(1), List.of("write cluster"));
    needs.put(new RaiseFeatureLevel(3), List.of("write cluster"));
    needs.put(new EtcdCompact(1), List.of("write stele-etcd/"));
    needs.put(etcdTxn(false), etcdNeeds());
    needs.put(etcdTxn(true), etcdNeeds("read stele-etcd/=put", "read stele-etcd/=deleted/"));
    return needs;
  }

  private static List<String> etcdNeeds(String... more) {
    List<String> needs = new ArrayList<>(List.of(more));
    needs.addAll(
        List.of(
            "read stele-etcd/=outer",
            "read stele-etcd/=/=inner/",
            "write stele-etcd/=put",
            "write lease/stele-etcd/00000000000000ff",
            "write stele-etcd/=deleted/",
            "read stele-etcd/=got"));
    return needs;
  }

  /** Every step is nested, and most are in branches that do not run. */
  private static EtcdTxn etcdTxn(boolean returnsPrevious) {
    EtcdStep put = new EtcdStep.Put(Bytes.utf8("put"), EMPTY, 255, false, false, returnsPrevious);
    EtcdStep delete =
        new EtcdStep.Delete(Bytes.utf8("deleted/"), Bytes.utf8("deleted0"), returnsPrevious);
    EtcdStep get = new EtcdStep.Range(Bytes.utf8("got"), Bytes.utf8("got\0"), 0);
    return new EtcdTxn(
        List.of(etcdCompare("outer", "")),
        List.of(EtcdTxn.of(get)),
        List.of(
            new EtcdTxn(
                List.of(etcdCompare("/inner/", "/inner0")), List.of(put), List.of(delete))));
  }

  private static EtcdCompare etcdCompare(String key, String end) {
    return new EtcdCompare(
        Bytes.utf8(key), Bytes.utf8(end), EtcdCompare.Target.MOD, Compare.Relation.EQUAL, 0, EMPTY);
  }

  private static Txn txn() {
    Compare compare =
        new Compare(Key.of("config/compared"), Compare.Relation.EQUAL, new Compare.Exists(true));
    return new Txn(
        List.of(compare),
        List.of(
            new Operation.PutFact(Key.of("config/put"), EMPTY, Optional.of(MEMBER)),
            new Operation.DeleteFacts(KeyRange.prefix(Bytes.utf8("config/deleted/")))),
        List.of(
            new Operation.GetFact(Key.of("config/got")),
            new Operation.ListFacts(KeyRange.prefix(Bytes.utf8("config/listed/")), 1, true)),
        List.of(LEASE));
  }

  @Test
  void eachCommandNeedsAllOfItsRightsAndNoOther() {
    needs()
        .forEach((command, rules) -> {
          enforce(rules.toArray(new String[0]));
          assertThat(isForbidden(new CallerCommand(ALICE, command))).as("%s", command).isFalse();
          for (String missing : rules) {
            List<String> others = new ArrayList<>(rules);
            others.remove(missing);
            others.add("read config/unrelated");
            enforce(others.toArray(new String[0]));
            assertThat(isForbidden(new CallerCommand(ALICE, command)))
                .as("%s without %s", command, missing)
                .isTrue();
          }
          assertThat(isForbidden(command)).as("%s of nobody", command).isTrue();
        });
  }

  @Test
  void internalCommandsNeedNoRights() {
    enforce("read /");
    List<Command> own =
        List.of(
            new FormCluster(new ClusterIdentity("d", 0), 1, new TreeMap<>()),
            new ExpireSessions(List.of()),
            new ExpireLease(1, LEASE),
            new CheckpointLease(1, LEASE, OptionalLong.empty()),
            new EndDrain(1, CLAIM, 1));
    own.forEach(command -> assertThat(isForbidden(command)).as("%s", command).isFalse());
    assertThat(isForbidden(new CallerCommand(Principal.STORE, new Compact(1)))).isFalse();
    Set<Class<?>> known =
        needs().keySet().stream().map(Object::getClass).collect(Collectors.toSet());
    own.forEach(command -> known.add(command.getClass()));
    known.addAll(List.of(CallerCommand.class, IdempotentWrite.class));
    assertThat(known)
        .as("a new command needs a line here")
        .containsExactlyInAnyOrderElementsOf(CommandTypes.all());
  }

  private boolean isForbidden(Command command) {
    return isForbidden(decide(command).get(0));
  }

  private static boolean isForbidden(Result result) {
    Result reported =
        result instanceof IdempotentWrite.Answered answered ? answered.result() : result;
    return reported instanceof Refusal refusal && refusal.reason() == Reason.FORBIDDEN;
  }

  @Test
  void aRevocationCountsFromTheNextCommandOn() {
    enforce("write config/");
    Command write = new CallerCommand(ALICE, put("config/a", ""));
    List<Result> results = decide(write, allow("read config/"), write, allow("write /"), write);
    assertThat(results.stream().map(CommandRightsTest::isForbidden))
        .containsExactly(false, false, true, false, false);
    decide(permission("deny/alice", "alice"));
    assertThat(isForbidden(write)).isTrue();
  }

  @Test
  void retryGetsOriginalResultAfterRightsAreRevoked() {
    enforce("write config/");
    Command first = sent(1);
    Result written = decide(first).get(0);
    decide(allow("read config/"));
    long before = store.meta().stateHash();
    assertThat(((IdempotentWrite.Answered) decide(first).get(0)).result())
        .isEqualTo(((IdempotentWrite.Answered) written).result());
    assertThat(isForbidden(sent(2))).isTrue();
    assertThat(store.meta().stateHash()).as("a refused write leaves no trace").isEqualTo(before);
    decide(allow("write config/"));
    assertThat(isForbidden(sent(2))).isFalse();
  }

  private static Command sent(long sequence) {
    SessionTag tag = new SessionTag(new SessionId(1, 2), sequence, 1, 0);
    return new CallerCommand(ALICE, new IdempotentWrite(tag, put("config/a", "")));
  }

  @Test
  void onlyAdminsWritePermissionsEvenInOpenMode() {
    form(3);
    Put open = put("stele-auth/mode", "open");
    assertThat(isForbidden(open)).isTrue();
    assertThat(isForbidden(new CallerCommand(ALICE, open))).isTrue();
    assertThat(isForbidden(put("config/a", ""))).isFalse();
    decide(permission("grant/admins", "name alice\nrole admin"));
    assertThat(isForbidden(new CallerCommand(ALICE, open))).isFalse();
    Refusal malformed = (Refusal) decide(permission("mode", "ajar")).get(0);
    assertThat(malformed.field()).isEqualTo("body");
    assertThat(malformed.message()).startsWith("body line 1 is none of 'open'");
  }

  @Test
  void aClusterCanBeginWithRulesThatOnlyANodeMayChange() {
    for (String mode : List.of("open", "observe", "enforce")) {
      List<Result> results = decide(formed(3, mode), new CallerCommand(ALICE, put("config/a", "")));
      assertThat(results.get(0)).isInstanceOf(FormCluster.Formed.class);
      assertThat(isForbidden(results.get(1))).as(mode).isEqualTo(mode.equals("enforce"));
      assertThat(isForbidden(permission("grant/g", "name alice\nrole admin"))).isFalse();
      assertThat(isForbidden(new CallerCommand(ALICE, put("config/a", "")))).isFalse();
      restart();
    }
    for (Command wrong : List.of(formed(2, "enforce"), formed(3, "ajar"))) {
      Refusal refusal = (Refusal) decide(wrong).get(0);
      assertThat(refusal.field()).startsWith("auth_mode.");
      assertThat(store.meta().identity()).isEmpty();
    }
  }

  private static Command formed(int level, String mode) {
    return new FormCluster(new ClusterIdentity("c", 0), level, new TreeMap<>(), mode);
  }

  @Test
  void adminCannotLockItselfOutInEnforceMode() {
    form(3);
    Command enforce = new CallerCommand(ALICE, put("stele-auth/mode", "enforce"));
    decide(permission("grant/admins", "name alice\nname bob\nrole admin"));
    assertThat(isForbidden(enforce)).isFalse();
    for (Command lockout :
        List.of(
            delete("stele-auth/grant/admins"),
            put("stele-auth/grant/admins", "name bob\nrole admin"),
            put("stele-auth/deny/alice", "alice"))) {
      Refusal refusal = (Refusal) decide(new CallerCommand(ALICE, lockout)).get(0);
      assertThat(refusal.reason()).isEqualTo(Reason.FORBIDDEN);
      assertThat(refusal.message())
          .contains("would leave alice without the role admin in mode enforce");
    }
    Command handOver =
        new Txn(
            List.of(),
            List.of(
                new Operation.PutFact(
                    Key.of("stele-auth/grant/new"),
                    Bytes.utf8("name ali*\nrole admin"),
                    Optional.empty()),
                new Operation.DeleteFacts(KeyRange.single(Key.of("stele-auth/grant/admins")))),
            List.of(),
            List.of());
    assertThat(isForbidden(new CallerCommand(ALICE, handOver))).isFalse();
    assertThat(isForbidden(new CallerCommand(NODE, delete("stele-auth/grant/new")))).isFalse();
    assertThat(isForbidden(enforce)).as("alice is no admin any more").isTrue();
  }

  @Test
  void adminMayDropOwnGrantOutsideEnforceMode() {
    form(3);
    decide(permission("grant/alice", "name alice\nrole admin"), permission("mode", "observe"));
    assertThat(isForbidden(new CallerCommand(ALICE, delete("stele-auth/grant/alice")))).isFalse();
  }

  @Test
  void listOfAllKeysExcludesPermissions() {
    enforce("read /");
    decide(new CallerCommand(NODE, put("config/a", "")), new CallerCommand(NODE, put("zoo/b", "")));
    decide(new CallerCommand(NODE, put("rollout/b", "")));
    assertThat(keys(KeyRange.ALL)).containsExactly("config/a", "rollout/b");
    assertThat(keys(new KeyRange(Bytes.utf8("stele-auth/role/"), Optional.empty()))).isEmpty();
    assertThat(keys(KeyRange.prefix(Bytes.utf8("stele-auth/"))))
        .containsExactly("stele-auth/grant/g", "stele-auth/mode", "stele-auth/role/r");
  }

  private List<String> keys(KeyRange range) {
    return FactPage.read(store.latest(), range, 100, true).facts().stream()
        .map(fact -> fact.key().toString())
        .toList();
  }

  @Test
  void fromLevel4OnTheLogRefusesDeniedCallersAndKeysInEveryMode() {
    String key = "cd".repeat(32);
    Principal bob = new Principal("bob", Kind.CLIENT, "ab".repeat(32)).withPublicKey(key);
    for (String mode : List.of("open", "observe")) {
      form(3);
      decide(
          permission("mode", mode),
          permission("deny/alice", "alice"),
          permission("deny/key", "key-sha256:" + key));
      for (Principal caller : List.of(ALICE, bob)) {
        Command write = CallerCommand.of(caller, put("config/a", ""), store.meta());
        assertThat(((CallerCommand) write).caller().publicKey()).isEmpty();
        assertThat(decide(write).get(0)).isInstanceOf(Put.Written.class);
      }
      decide(new CallerCommand(NODE, new RaiseFeatureLevel(4)));
      assertThat(
              decide(
                  CallerCommand.of(ALICE, put("config/a", ""), store.meta()),
                  CallerCommand.of(bob, put("config/a", ""), store.meta())))
          .map(result -> ((Refusal) result).message())
          .containsExactly("alice is denied", "the key of the certificate of bob is denied");
    }
  }

  @Test
  void atLevel3TheLogRefusesADeniedCallerWithTheReleasedText() {
    form(3);
    decide(permission("mode", "enforce"), permission("deny/alice", "alice"));
    Refusal refusal = (Refusal) decide(new CallerCommand(ALICE, put("config/a", ""))).get(0);
    assertThat(refusal.message()).isEqualTo("alice may not write config/a");
  }

  @Test
  void userKindWithAuthNameMustBeDeletedBeforeLevelRaise() {
    form(2);
    Command policy =
        new Put(
            Key.of("kind/stele-auth"),
            KindPolicyCodec.encode(
                new KindPolicy(BodyType.BYTES, 9, 9, Optional.empty(), "", Optional.empty())),
            Expect.ANYTHING,
            Optional.empty(),
            List.of());
    assertThat(decide(policy, put("stele-auth/mode", "enforce"), put("config/a", "")))
        .allSatisfy(result -> assertThat(result).isInstanceOf(Put.Written.class));
    assertThat(store.meta().authRevision()).isZero();
    Refusal refusal = (Refusal) decide(new RaiseFeatureLevel(3)).get(0);
    assertThat(refusal.message()).contains("needs the kind stele-auth");
    decide(delete("stele-auth/mode"), delete("kind/stele-auth"));
    assertThat(decide(new RaiseFeatureLevel(3))).containsExactly(new RaiseFeatureLevel.Raised(3));
    assertThat(decide(policy).get(0)).isInstanceOf(Refusal.class);
  }

  private static Command delete(String key) {
    return new Delete(KeyRange.single(Key.of(key)), OptionalLong.empty(), List.of());
  }

  private static Put put(String key, String body) {
    return new Put(Key.of(key), Bytes.utf8(body), Expect.ANYTHING, Optional.empty(), List.of());
  }
}
