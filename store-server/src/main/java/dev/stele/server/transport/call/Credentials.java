// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.common.collect.ImmutableList;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Introduction;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Vote;
import dev.stele.tls.AccessToken;
import io.grpc.Metadata;
import java.util.Optional;

/** The headers with which nodes prove to each other that they belong to one cluster. */
public final class Credentials {
  /** The token of a client. */
  static final Metadata.Key<String> TOKEN = key(AccessToken.HEADER);

  /** Id of the node that calls. */
  public static final Metadata.Key<String> MEMBER = key(PeerIdentity.MEMBER_HEADER);

  static final Metadata.Key<String> PROOF = key(PeerIdentity.PROOF_HEADER);
  static final Metadata.Key<String> SECRET = key(PeerIdentity.SECRET_HEADER);
  static final Metadata.Key<String> CHALLENGE = key(Introduction.CHALLENGE_HEADER);
  static final Metadata.Key<String> INTRODUCTION = key(Introduction.ANSWER_HEADER);

  /**
   * Marks a client's call that another node forwarded, and that must not be forwarded again. Names
   * the client's connection.
   */
  public static final Metadata.Key<String> FORWARDED = key("stele-forwarded");

  /** Who made the forwarded call: the text of a {@link Caller}. */
  public static final Metadata.Key<String> CALLER = key("stele-caller");

  /** {@link Caller#publicKey} of that caller, if it has a certificate. */
  public static final Metadata.Key<String> CALLER_KEY = key("stele-caller-key");

  /** Marks a forwarded call that may use the protected pool, such as a lease renewal. */
  static final Metadata.Key<String> PROTECTED = key("stele-protected");

  /** Marks a forwarded call that carries several writes. See {@link ForwardedBatch}. */
  public static final Metadata.Key<String> BATCH = key("stele-batch");

  /** The UUID under which the calling node expects the forwarded write in the log. */
  static final Metadata.Key<String> WRITE_ID = key("stele-write-id");

  /** The calling node's {@link Vote}. */
  static final Metadata.Key<String> VOTE = key(Vote.HEADER);

  /** Asks a pipeline to report the progress of requests that arrive slowly. */
  public static final Metadata.Key<String> PROGRESS = key("stele-progress");

  /** Every header that a call at the API listener may carry. */
  public static final ImmutableList<Metadata.Key<String>> ALL =
      ImmutableList.of(
          TOKEN,
          MEMBER,
          PROOF,
          SECRET,
          CHALLENGE,
          FORWARDED,
          CALLER,
          CALLER_KEY,
          PROTECTED,
          BATCH,
          WRITE_ID,
          VOTE,
          PeerClient.TRACEPARENT,
          PROGRESS);

  private Credentials() {}

  /** The headers that prove {@code identity} to the node {@code called}. */
  public static Metadata of(PeerIdentity identity, String called) {
    Metadata headers = new Metadata();
    identity.shownTo(called).forEach((name, value) -> headers.put(key(name), value));
    return headers;
  }

  /** Whether the caller claims to be a node. */
  static boolean isClaimed(Metadata headers) {
    return headers.containsKey(MEMBER)
        || headers.containsKey(PROOF)
        || headers.containsKey(SECRET)
        || headers.containsKey(FORWARDED)
        || headers.containsKey(BATCH)
        || headers.containsKey(CALLER);
  }

  /** The node that calls; empty if it does not prove its identity. */
  static Optional<String> caller(PeerIdentity identity, Metadata headers) {
    return identity.caller(headers.get(MEMBER), headers.get(PROOF), headers.get(SECRET));
  }

  private static Metadata.Key<String> key(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }
}
