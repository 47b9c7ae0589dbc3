// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import static com.google.protobuf.CodedOutputStream.computeByteArraySize;
import static com.google.protobuf.CodedOutputStream.computeStringSizeNoTag;
import static com.google.protobuf.CodedOutputStream.computeUInt32Size;
import static com.google.protobuf.WireFormat.WIRETYPE_LENGTH_DELIMITED;
import static com.google.protobuf.WireFormat.WIRETYPE_VARINT;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Principal.Kind;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.MalformedException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Encodes who sent the commands of an entry. Format 2 of an entry has the callers first, and then
 * the same commands as an entry of format 1. Each caller is stored once.
 *
 * <p>The outer fields are those of a message, so that an earlier release finds something that it
 * does not know, and not damage. Field 1 is the format. Field 4 has the callers in the encoding of
 * the core: their number, the kind, name and credential of each, and for each command the place of
 * its caller, from 1, or 0 if it has none. A caller with a JWT has its own kind, and then the time
 * and the groups of the JWT too. From feature level 4 on, the credential of a caller with a
 * certificate is followed by a space and the hash of its public key. Field 5 is the entry of format
 * 1.
 */
final class CallerCodec {
  private static final int FORMAT = 2;

  private static final int FORMAT_FIELD = 1;
  private static final int CALLERS_FIELD = 4;
  private static final int ENTRY_FIELD = 5;

  /** Indexed by their encoded numbers. Never change the order. */
  private static final List<Kind> KINDS =
      List.of(Kind.STORE, Kind.NODE, Kind.CLIENT, Kind.ANONYMOUS);

  /** The encoded kind of a client with a JWT. */
  private static final int WITH_JWT = 4;

  /** The length of a SHA-256 in hexadecimal. */
  private static final int HASH_CHARS = 64;

  /** The numbers of one caller, and the framing that an entry of format 2 has once. */
  private static final int FIXED_MAX_BYTES = 64;

  private CallerCodec() {}

  /** An upper bound on the bytes that {@code caller} adds to an entry. */
  static int maxBytes(Principal caller) {
    int bytes = FIXED_MAX_BYTES + computeStringSizeNoTag(caller.name());
    bytes += computeStringSizeNoTag(caller.credential()) + caller.publicKey().length();
    for (String group : caller.groups()) {
      bytes += computeStringSizeNoTag(group);
    }
    return bytes;
  }

  /**
   * Encodes an entry of format 2.
   *
   * @param entry the commands without their callers, in format 1
   */
  static byte[] encode(List<Command> commands, byte[] entry) {
    byte[] callers = callers(commands);
    int size =
        computeUInt32Size(FORMAT_FIELD, FORMAT)
            + computeByteArraySize(CALLERS_FIELD, callers)
            + computeByteArraySize(ENTRY_FIELD, entry);
    byte[] encoded = new byte[size];
    CodedOutputStream out = CodedOutputStream.newInstance(encoded);
    try {
      out.writeUInt32(FORMAT_FIELD, FORMAT);
      out.writeByteArray(CALLERS_FIELD, callers);
      out.writeByteArray(ENTRY_FIELD, entry);
      out.checkNoSpaceLeft();
    } catch (IOException e) {
      throw new IllegalStateException("an array does not fail", e);
    }
    return encoded;
  }

  private static byte[] callers(List<Command> commands) {
    Map<Principal, Integer> places = new LinkedHashMap<>();
    BinaryWriter placed = new BinaryWriter(2 * commands.size());
    for (Command command : commands) {
      placed.putVarint(
          command instanceof CallerCommand sent
              ? places.computeIfAbsent(sent.caller(), caller -> places.size() + 1)
              : 0);
    }
    BinaryWriter out = new BinaryWriter(128 * places.size() + placed.length());
    out.putVarint(places.size());
    for (Principal caller : places.keySet()) {
      boolean hasJwt = caller.kind() == Kind.CLIENT && caller.issuedAtMillis() != 0;
      out.putByte(hasJwt ? WITH_JWT : KINDS.indexOf(caller.kind()));
      out.putText(caller.name());
      out.putText(
          caller.publicKey().isEmpty()
              ? caller.credential()
              : caller.credential() + " " + caller.publicKey());
      if (hasJwt) {
        out.putVarint(caller.issuedAtMillis());
        out.putVarint(caller.groups().size());
        caller.groups().forEach(out::putText);
      }
    }
    out.putBytes(placed.toBytes());
    return out.finish();
  }

  /** The entry in {@code length} bytes of {@code array}. Empty if it is not of format 2. */
  static Optional<DecodedEntry> read(byte[] array, int offset, int length) {
    if (length > 1 && array[offset + 1] == EntryCodec.FORMAT) {
      return Optional.empty();
    }
    CodedInputStream in = CodedInputStream.newInstance(array, offset, length);
    try {
      if (in.readTag() != tag(FORMAT_FIELD, WIRETYPE_VARINT) || in.readUInt32() != FORMAT) {
        return Optional.empty();
      }
      requireField(CALLERS_FIELD, in);
      BinaryReader callers = new BinaryReader(in.readByteArray());
      requireField(ENTRY_FIELD, in);
      int size = in.readRawVarint32();
      int start = in.getTotalBytesRead();
      if (size != length - start) {
        throw new CorruptEntryException("its commands do not have the declared size");
      }
      DecodedEntry bare = BareEntryCodec.read(array, offset + start, size);
      return Optional.of(new DecodedEntry(bare.stamp(), named(bare.commands(), callers)));
    } catch (IOException | MalformedException e) {
      throw new CorruptEntryException(String.valueOf(e.getMessage()), e);
    }
  }

  static void requireField(int field, CodedInputStream in) throws IOException {
    int found = in.readTag();
    if (found != tag(field, WIRETYPE_LENGTH_DELIMITED)) {
      throw new CorruptEntryException("it has tag " + found + " instead of field " + field);
    }
  }

  private static int tag(int field, int type) {
    return field << 3 | type;
  }

  private static Principal caller(BinaryReader in) throws MalformedException {
    int kind = in.readByte();
    if (kind > WITH_JWT) {
      throw new MalformedException("a caller has the unknown kind " + kind);
    }
    String name = in.readText();
    String credential = in.readText();
    if (kind < WITH_JWT) {
      boolean hasKey =
          credential.length() == 2 * HASH_CHARS + 1 && credential.charAt(HASH_CHARS) == ' ';
      return hasKey
          ? new Principal(name, KINDS.get(kind), credential.substring(0, HASH_CHARS))
              .withPublicKey(credential.substring(HASH_CHARS + 1))
          : new Principal(name, KINDS.get(kind), credential);
    }
    long issuedAtMillis = in.readVarint();
    List<String> groups = new ArrayList<>();
    for (int left = in.readSize(); left > 0; left--) {
      groups.add(in.readText());
    }
    return new Principal(name, Kind.CLIENT, credential, groups, issuedAtMillis);
  }

  private static List<Command> named(List<Command> bare, BinaryReader in)
      throws MalformedException {
    List<Principal> callers = new ArrayList<>();
    for (int left = in.readSize(); left > 0; left--) {
      callers.add(caller(in));
    }
    List<Command> commands = new ArrayList<>(bare.size());
    for (Command command : bare) {
      int place = in.readSize();
      if (place > callers.size()) {
        throw new MalformedException("a command names caller " + place + " of " + callers.size());
      }
      commands.add(place == 0 ? command : new CallerCommand(callers.get(place - 1), command));
    }
    in.requireEnd();
    return commands;
  }
}
