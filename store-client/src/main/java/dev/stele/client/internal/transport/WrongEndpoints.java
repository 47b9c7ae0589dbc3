// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.error.WrongEpochException;
import dev.stele.proto.v1.ResponseHeader;
import org.slf4j.LoggerFactory;

/** Treats a node of another cluster, or from before a restore, like a node that is down. */
public record WrongEndpoints(EpochTracker epochs, Endpoints endpoints) {
  /** Ends the message of an error that lasts until the application acts. */
  static final String REMEDY =
      ". If the store was restored, restart this program, or have it discard its cached state and"
          + " call StoreClient.forgetEpoch()";

  /** The exception for a response of another cluster or epoch than the request's. */
  public static WrongEpochException mismatch(ResponseHeader header, EndpointConnection endpoint) {
    return new WrongEpochException(
        "the response is from cluster "
            + header.getClusterId()
            + ", epoch "
            + header.getEpoch()
            + " ("
            + endpoint
            + ")"
            + REMEDY,
        "header");
  }

  /** Returns {@code failure}, unless it shows that the endpoint is a wrong one. */
  public CallFailure screen(
      EndpointConnection endpoint,
      EpochTracker.Known sentUnder,
      CallFailure failure,
      long nowNanos) {
    if (!(failure.exception() instanceof WrongEpochException refusal)) {
      return failure;
    }
    if (epochs.isWrongEndpoint(sentUnder, refusal)) {
      return skip(endpoint, refusal, nowNanos);
    }
    sentUnder.rejected();
    return failure;
  }

  /** Avoids and reports the endpoint, and returns a failure that leads to the next one. */
  public CallFailure skip(EndpointConnection endpoint, WrongEpochException why, long nowNanos) {
    String message =
        "skipped "
            + endpoint
            + ", which is of another cluster or an earlier epoch: "
            + why.getMessage();
    if (endpoint.wrong(nowNanos)) {
      LoggerFactory.getLogger(WrongEndpoints.class)
          .atWarn()
          .addKeyValue("endpoint", endpoint)
          .log(message);
    }
    boolean unused = areAllWrong(nowNanos);
    return CallFailure.elsewhere(new UnavailableException(Reason.NO_QUORUM, message, null, why));
  }

  /** Whether only {@code forgetEpoch} can help. From then on, it does. */
  public boolean areAllWrong(long nowNanos) {
    boolean all = endpoints.areAllWrong(nowNanos);
    if (all) {
      epochs.onlyWrongEndpoints();
    }
    return all;
  }
}
