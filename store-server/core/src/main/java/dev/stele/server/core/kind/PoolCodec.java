// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.kind;

import dev.stele.server.core.kind.PoolRange.AddressRange;
import dev.stele.server.core.kind.PoolRange.ListedItems;
import dev.stele.server.core.kind.PoolRange.NumberRange;
import dev.stele.server.core.kind.PoolRange.SubnetRange;
import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.MalformedException;

/** Encodes pools as the bodies of their facts: a version byte, then the fields in order. */
public final class PoolCodec {
  private static final int VERSION = 1;

  // The types of ranges in the encoding.
  private static final int LISTED = 0;
  private static final int NUMBERS = 1;
  private static final int ADDRESSES = 2;
  private static final int SUBNETS = 3;

  private PoolCodec() {}

  /** Encodes {@code pool}. */
  public static Bytes encode(PoolRecord pool) {
    BinaryWriter out = new BinaryWriter(32);
    out.putByte(VERSION);
    out.putByte(pool.onLoss().number());
    out.putVarint(pool.maxOwned());
    out.putVarint(pool.maxOwnedPerOwner());
    encode(pool.range(), out);
    return Bytes.wrap(out.toBytes());
  }

  private static void encode(PoolRange range, BinaryWriter out) {
    switch (range) {
      case NumberRange numbers -> {
        out.putByte(NUMBERS);
        out.putVarint(numbers.first());
        out.putVarint(numbers.last());
      }
      case AddressRange addresses -> {
        out.putByte(ADDRESSES);
        out.putVarint(addresses.first());
        out.putVarint(addresses.last());
      }
      case SubnetRange subnets -> {
        out.putByte(SUBNETS);
        out.putVarint(subnets.network());
        out.putByte(subnets.networkLength());
        out.putByte(subnets.prefixLength());
      }
      case ListedItems _ -> out.putByte(LISTED);
    }
  }

  /**
   * Decodes {@code body}. The pool may still be invalid: see {@link PoolRecord#violation}.
   *
   * @throws MalformedException if {@link #encode} did not write it
   */
  public static PoolRecord decode(Bytes body) throws MalformedException {
    BinaryReader in = new BinaryReader(body.unsafeArray());
    int version = in.readByte();
    if (version != VERSION) {
      throw new MalformedException("its version is " + version + ", only " + VERSION + " is known");
    }
    int number = in.readByte();
    PoolRecord.Loss onLoss =
        PoolRecord.Loss.of(number)
            .orElseThrow(() -> new MalformedException("loss " + number + " is not known"));
    PoolRecord pool = new PoolRecord(onLoss, in.readVarint(), in.readVarint(), range(in));
    in.requireEnd();
    return pool;
  }

  private static PoolRange range(BinaryReader in) throws MalformedException {
    int type = in.readByte();
    return switch (type) {
      case LISTED -> new ListedItems();
      case NUMBERS -> new NumberRange(in.readVarint(), in.readVarint());
      case ADDRESSES -> new AddressRange(in.readVarint(), in.readVarint());
      case SUBNETS -> new SubnetRange(in.readVarint(), in.readByte(), in.readByte());
      default -> throw new MalformedException("range " + type + " is not known");
    };
  }
}
