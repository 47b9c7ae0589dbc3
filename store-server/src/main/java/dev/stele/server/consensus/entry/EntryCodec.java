// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.log.v1.Entry;
import dev.stele.server.consensus.entry.FastPutCodec.Writer;
import dev.stele.server.core.auth.Principal;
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
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Compare;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.KindPolicyCodec;
import dev.stele.server.core.kind.MemberCodec;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Stamp;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Log entries to bytes and back: {@code stele.log.v1}. Stateless; any thread.
 *
 * <p>The same entry always becomes the same bytes: the messages have no maps, and fields are
 * written in the order of their numbers.
 */
public final class EntryCodec {
  /**
   * The format of an entry whose commands have no callers. Commands have versions of their own. For
   * the other format see {@link CallerCodec}.
   */
  static final int FORMAT = 1;

  private EntryCodec() {}

  /** The bytes of an entry. */
  public static byte[] encode(Stamp stamp, List<Command> commands) {
    return haveCallers(commands)
        ? CallerCodec.encode(commands, Writer.write(message(stamp), CallerCodec.bare(commands)))
        : Writer.write(message(stamp), commands);
  }

  private static boolean haveCallers(List<Command> commands) {
    for (int i = 0; i < commands.size(); i++) {
      if (commands.get(i) instanceof CallerCommand) {
        return true;
      }
    }
    return false;
  }

  /**
   * Decodes an entry.
   *
   * @throws NewerEntryException when a newer release wrote them
   * @throws CorruptEntryException when no release wrote them
   */
  public static DecodedEntry decode(byte[] entry) {
    return decode(entry, 0, entry.length);
  }

  /**
   * {@link #decode(byte[])} of {@code length} bytes from {@code offset} on. Nothing of what it
   * returns keeps {@code array} alive.
   */
  public static DecodedEntry decode(byte[] array, int offset, int length) {
    return CallerCodec.read(array, offset, length)
        .orElseGet(() -> decodeBare(array, offset, length));
  }

  /** Decodes an entry whose commands have no callers. */
  static DecodedEntry decodeBare(byte[] array, int offset, int length) {
    return FastPutCodec.read(array, offset, length)
        .orElseGet(() -> byMessages(array, offset, length));
  }

  /** The same through the messages of the log, for any entry. */
  static DecodedEntry byMessages(byte[] array, int offset, int length) {
    Entry parsed = CommandCodec.known(parsed(array, offset, length), "a field of the entry");
    if (parsed.getFormat() > FORMAT) {
      throw new NewerEntryException("entry format " + parsed.getFormat());
    }
    if (parsed.getFormat() < 1) {
      throw new CorruptEntryException("it has no format");
    }
    List<Command> commands = new ArrayList<>(parsed.getCommandsCount());
    for (dev.stele.proto.log.v1.Command command : parsed.getCommandsList()) {
      commands.add(CommandCodec.command(command));
    }
    return new DecodedEntry(stamp(parsed.getStamp()), commands);
  }

  /**
   * At least as many bytes as {@code command} adds to an entry, and not many more. Cheap: builds
   * nothing.
   */
  public static int encodedBytes(Command command) {
    return CommandSize.atMost(command);
  }

  /** The field of the request that makes {@code command} large; empty when no single one does. */
  public static String largestField(Command command) {
    return CommandSize.largestField(command);
  }

  /** At least as many bytes as an entry has beside its commands. */
  public static int overheadBytes() {
    return CommandSize.ENTRY_OVERHEAD;
  }

  private static Entry parsed(byte[] array, int offset, int length) {
    try {
      return Entry.parseFrom(aliasing(array, offset, length));
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptEntryException(String.valueOf(e.getMessage()), e);
    } catch (IOException e) {
      throw new AssertionError("reading from memory", e);
    }
  }

  /**
   * With aliasing, a body is copied once, from these bytes into its command; without, it is copied
   * twice.
   */
  static CodedInputStream aliasing(byte[] array, int offset, int length) {
    CodedInputStream input = UnsafeByteOperations.unsafeWrap(array, offset, length).newCodedInput();
    input.enableAliasing(true);
    return input;
  }

  private static dev.stele.proto.log.v1.Stamp message(Stamp stamp) {
    return dev.stele.proto.log.v1.Stamp.newBuilder()
        .setTerm(stamp.term())
        .setStoreTimeMillis(stamp.storeTimeMillis())
        .setWallClockMillis(stamp.wallClockMillis())
        .build();
  }

  private static Stamp stamp(dev.stele.proto.log.v1.Stamp message) {
    CommandCodec.known(message, "a field of the stamp");
    return new Stamp(message.getTerm(), message.getStoreTimeMillis(), message.getWallClockMillis());
  }

  /**
   * An upper bound of a command's encoded size, without encoding it: every number counts as its
   * longest form.
   */
  static final class CommandSize {
    /** A tag and the longest length of anything that fits into an entry. */
    private static final int DELIMITED = 1 + 4;

    /** A tag and the longest number. */
    private static final int NUMBER = 1 + 10;

    /** Format, and a stamp of three numbers. */
    static final int ENTRY_OVERHEAD = NUMBER + DELIMITED + 3 * NUMBER;

    /** The command in its entry, its version, and the kind of command in it. */
    private static final int COMMAND = DELIMITED + NUMBER + DELIMITED;

    /** The tag of a session: an id and three numbers. */
    private static final int SESSION_TAG = DELIMITED + 2 * (1 + Long.BYTES) + 3 * NUMBER;

    /**
     * The kind and the place of a caller. Also what an entry with callers has once: its format, the
     * number of callers, and the lengths of its two parts.
     */
    private static final int CALLER = 1 + NUMBER + 2 + NUMBER + 2 * DELIMITED;

    private CommandSize() {}

    private static int caller(Principal caller) {
      int known = CALLER + field(caller.name()) + field(caller.credential());
      return caller.issuedAtMillis() == 0
          ? known
          : known + 2 * NUMBER + caller.groups().stream().mapToInt(CommandSize::field).sum();
    }

    static int atMost(Command command) {
      if (command instanceof CallerCommand sent) {
        return caller(sent.caller()) + atMost(sent.command());
      }
      if (command instanceof IdempotentWrite once) {
        return SESSION_TAG + atMost(once.write());
      }
      if (command instanceof Put put) {
        return COMMAND
            + field(put.key().bytes())
            + field(put.body())
            + NUMBER
            + put.lease().map(CommandSize::field).orElse(0)
            + fields(put.guards());
      }
      if (command instanceof Delete delete) {
        return COMMAND + field(delete.range()) + NUMBER + fields(delete.guards());
      }
      if (command instanceof Txn txn) {
        return COMMAND + txn(txn);
      }
      if (command instanceof ExpireSessions expire) {
        return COMMAND + expire.ids().size() * (DELIMITED + SessionId.BYTES);
      }
      if (command instanceof Compact || command instanceof RaiseFeatureLevel) {
        return COMMAND + NUMBER;
      }
      if (command instanceof AcquireLease acquire) {
        return COMMAND
            + field(acquire.name())
            + field(acquire.holder())
            + NUMBER
            + field(acquire.metadata());
      }
      if (command instanceof ReleaseLease release) {
        return COMMAND + field(release.lease());
      }
      if (command instanceof HandOverLease handOver) {
        return COMMAND + field(handOver.lease()) + field(handOver.to());
      }
      if (command instanceof ExpireLease expire) {
        return COMMAND + NUMBER + field(expire.lease());
      }
      if (command instanceof CheckpointLease checkpoint) {
        return COMMAND + 2 * NUMBER + field(checkpoint.lease());
      }
      if (command instanceof RegisterMember register) {
        return COMMAND + register(register);
      }
      if (command instanceof UpdateMember update) {
        return COMMAND + update(update);
      }
      if (command instanceof DeregisterMember deregister) {
        return COMMAND + field(deregister.lease());
      }
      return command instanceof FormCluster form ? COMMAND + form(form) : COMMAND + claim(command);
    }

    /** The field of the request that makes {@code command} large; empty when no single one does. */
    static String largestField(Command command) {
      if (command instanceof CallerCommand sent) {
        return largestField(sent.command());
      }
      if (command instanceof IdempotentWrite once) {
        return largestField(once.write());
      }
      if (command instanceof RegisterMember register) {
        int member = field(MemberCodec.encode(register.member()));
        return 2L * member > register(register) ? "member" : "endpoints";
      }
      if (command instanceof UpdateMember update) {
        return 2L * labels(update) > update(update) ? "labels" : "capacity";
      }
      return "";
    }

    private static int register(RegisterMember register) {
      int bytes = field(register.name()) + field(MemberCodec.encode(register.member())) + NUMBER;
      for (RegisterMember.Endpoint endpoint : register.endpoints()) {
        bytes += DELIMITED + field(endpoint.key().bytes()) + field(endpoint.body());
      }
      return bytes;
    }

    private static int update(UpdateMember update) {
      int bytes = field(update.lease()) + NUMBER + 2 * DELIMITED;
      for (String name : update.capacity().orElseGet(TreeMap::new).keySet()) {
        bytes += field(name) + NUMBER;
      }
      return bytes + labels(update);
    }

    private static int labels(UpdateMember update) {
      int bytes = 0;
      for (Map.Entry<String, String> label : update.labels().orElseGet(TreeMap::new).entrySet()) {
        bytes += field(label.getKey()) + field(label.getValue());
      }
      return bytes;
    }

    private static int claim(Command command) {
      if (command instanceof NextClaim next) {
        return field(next.pool()) + field(next.lease());
      }
      if (command instanceof TakeOverClaim takeOver) {
        return field(takeOver.key().bytes()) + NUMBER + field(takeOver.lease());
      }
      if (command instanceof DrainClaim drain) {
        return field(drain.key().bytes()) + 2 * NUMBER;
      }
      if (command instanceof ReleaseClaim release) {
        return field(release.key().bytes()) + 2 * NUMBER + field(release.lease());
      }
      EndDrain end = (EndDrain) command;
      return field(end.key().bytes()) + 2 * NUMBER;
    }

    private static int form(FormCluster form) {
      int bytes = field(form.identity().clusterId()) + 2 * NUMBER;
      for (Map.Entry<String, KindPolicy> kind : form.kinds().entrySet()) {
        bytes += DELIMITED + field(kind.getKey()) + field(KindPolicyCodec.encode(kind.getValue()));
      }
      return bytes;
    }

    private static int txn(Txn txn) {
      int bytes = fields(txn.guards());
      for (Compare compare : txn.compares()) {
        bytes += DELIMITED + field(compare.key().bytes()) + NUMBER;
        bytes += compare.target() instanceof Compare.Body body ? field(body.body()) : NUMBER;
      }
      for (Operation operation : txn.then()) {
        bytes += field(operation);
      }
      for (Operation operation : txn.orElse()) {
        bytes += field(operation);
      }
      return bytes;
    }

    private static int field(Operation operation) {
      if (operation instanceof Operation.PutFact put) {
        return 2 * DELIMITED
            + field(put.key().bytes())
            + field(put.body())
            + put.lease().map(CommandSize::field).orElse(0);
      }
      if (operation instanceof Operation.DeleteFacts delete) {
        return DELIMITED + field(delete.range());
      }
      if (operation instanceof Operation.GetFact get) {
        return DELIMITED + field(get.key().bytes());
      }
      return 2 * DELIMITED + field(((Operation.ListFacts) operation).range()) + 2 * NUMBER;
    }

    private static int field(KeyRange range) {
      return DELIMITED + field(range.from()) + range.to().map(CommandSize::field).orElse(0);
    }

    private static int fields(List<LeaseRef> leases) {
      int bytes = 0;
      for (LeaseRef lease : leases) {
        bytes += field(lease);
      }
      return bytes;
    }

    private static int field(LeaseRef lease) {
      return DELIMITED + field(lease.name()) + NUMBER;
    }

    private static int field(String text) {
      return 1 + CodedOutputStream.computeStringSizeNoTag(text);
    }

    private static int field(Bytes bytes) {
      return DELIMITED + bytes.length();
    }
  }
}
