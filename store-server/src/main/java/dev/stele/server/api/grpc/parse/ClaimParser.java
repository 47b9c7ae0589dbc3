// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static dev.stele.server.api.grpc.parse.RequestFields.invalid;

import dev.stele.proto.v1.DrainClaimRequest;
import dev.stele.proto.v1.NextClaimRequest;
import dev.stele.proto.v1.ReleaseClaimRequest;
import dev.stele.proto.v1.TakeoverClaimRequest;
import dev.stele.server.core.command.ClaimCommands.DrainClaim;
import dev.stele.server.core.command.ClaimCommands.NextClaim;
import dev.stele.server.core.command.ClaimCommands.ReleaseClaim;
import dev.stele.server.core.command.ClaimCommands.TakeOverClaim;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Limits;
import java.util.Locale;
import java.util.OptionalLong;

/** Parses requests about claims. */
public final class ClaimParser {
  private static final String CLAIM = "claim";
  private static final String LEASE = "lease";

  private ClaimParser() {}

  public static NextClaim next(NextClaimRequest request) {
    return new NextClaim(
        pool(request.getPool()),
        RequestFields.heldLease(request.hasLease(), request.getLease(), LEASE));
  }

  public static TakeOverClaim takeover(TakeoverClaimRequest request) {
    return new TakeOverClaim(
        RequestFields.claim(request.getClaimBytes(), CLAIM),
        epoch(request.getEpoch()),
        RequestFields.heldLease(request.hasLease(), request.getLease(), LEASE));
  }

  public static DrainClaim drain(DrainClaimRequest request) {
    return new DrainClaim(
        RequestFields.claim(request.getClaimBytes(), CLAIM),
        request.hasEpoch() ? OptionalLong.of(epoch(request.getEpoch())) : OptionalLong.empty(),
        deadlineMillis(request.getDeadlineMillis()));
  }

  public static ReleaseClaim release(ReleaseClaimRequest request) {
    return new ReleaseClaim(
        RequestFields.claim(request.getClaimBytes(), CLAIM),
        epoch(request.getEpoch()),
        RequestFields.heldLease(request.hasLease(), request.getLease(), LEASE),
        request.getRetire());
  }

  private static String pool(String name) {
    Key.violation(Bytes.utf8(KindNames.POOL + "/" + name))
        .ifPresent(violation -> {
          throw invalid("pool", violation);
        });
    return name;
  }

  private static long epoch(long value) {
    return RequestFields.revision(value, "epoch");
  }

  private static long deadlineMillis(long millis) {
    if (millis < 1 || millis > Limits.DRAIN_MAX_MILLIS) {
      throw invalid(
          "deadline_millis",
          String.format(
              Locale.ROOT,
              "is %s%s, 1 to %d are allowed",
              Long.toUnsignedString(millis),
              millis == 0 ? ": in the past" : "",
              Limits.DRAIN_MAX_MILLIS));
    }
    return millis;
  }
}
