// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Membership;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

final class AdminLogTest {
  private static final Principal ALICE = new Principal("alice", Principal.Kind.CLIENT, "0a0b");
  private static final Key TOKEN = Key.of("stele-auth/token/ci");
  private static final Result WRITTEN = new Put.Written(7, 7, 1);

  private final Logger logger = (Logger) LoggerFactory.getLogger(AdminLog.class);
  private final ListAppender<ILoggingEvent> lines = new ListAppender<>();

  @BeforeEach
  void listen() {
    logger.setLevel(Level.INFO);
    lines.start();
    logger.addAppender(lines);
  }

  @AfterEach
  void stopListening() {
    logger.detachAppender(lines);
    logger.setLevel(null);
  }

  private List<String> logged() {
    return lines.list.stream().map(line -> String.valueOf(line.getKeyValuePairs())).toList();
  }

  private static Put put(Key key) {
    Bytes body = Bytes.utf8("sha256 canary");
    return new Put(key, body, Expect.ANYTHING, Optional.empty(), List.of());
  }

  @Test
  void permissionChangeLogsCallerAndKeyButNoBody() {
    AdminLog.decided(ALICE, put(TOKEN), WRITTEN);
    AdminLog.decided(ALICE, put(Key.of("config/a")), WRITTEN);
    Command delete = new Delete(KeyRange.single(TOKEN), OptionalLong.empty(), List.of());
    AdminLog.decided(ALICE, delete, new Delete.Deleted(8, 1));
    AdminLog.decided(ALICE, delete, new Delete.Deleted(8, 0));
    assertThat(logged())
        .containsExactly(
            "[by=\"alice\", what=\"put stele-auth/token/ci\"]",
            "[by=\"alice\", what=\"delete 1 from stele-auth/token/ci\"]");
  }

  @Test
  void noOpChangeIsNotLogged() {
    AdminLog.decided(ALICE, put(TOKEN), Refusal.of(Reason.FORBIDDEN, "key", "may not"));
    Command once = new IdempotentWrite(new SessionTag(new SessionId(1, 2), 1, 1, 0), put(TOKEN));
    AdminLog.decided(ALICE, once, new IdempotentWrite.Answered(WRITTEN, true));
    assertThat(logged()).isEmpty();
    AdminLog.decided(ALICE, once, new IdempotentWrite.Answered(WRITTEN, false));
    assertThat(logged()).hasSize(1);
  }

  @Test
  void aLongTransactionIsOneShortLine() {
    Operation put = new Operation.PutFact(TOKEN, Bytes.EMPTY, Optional.empty());
    int count = AdminLog.NAMED_MAX + 3;
    Txn txn = new Txn(List.of(), Collections.nCopies(count, put), List.of(), List.of());
    List<Operation.Answer> answers = Collections.nCopies(count, new Operation.PutDone());
    AdminLog.decided(ALICE, txn, new Txn.Executed(9, true, answers));
    assertThat(logged()).hasSize(1);
    assertThat(logged().get(0)).endsWith("put stele-auth/token/ci and 3 more\"]");
    // The other branch ran, and has nothing.
    AdminLog.decided(ALICE, txn, new Txn.Executed(9, false, List.of()));
    assertThat(logged()).hasSize(1);
  }

  @Test
  void changesOfNodesAreLoggedToo() {
    AdminLog.changed(ALICE, new Membership.Remove("n2"));
    assertThat(logged()).containsExactly("[by=\"alice\", what=\"remove node n2\"]");
  }
}
