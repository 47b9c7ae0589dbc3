// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import dev.stele.server.core.model.FeatureLevels;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/**
 * Proves to other nodes that this node belongs to the cluster, on peer-only calls. The caller sends
 * an HMAC, keyed with the cluster secret, over its own id and the id of the called node. The proof
 * is useless at any other node.
 *
 * <p>Below feature level {@link FeatureLevels#SECRET_STAYS_HERE}, release 1.2.0 sends the secret
 * instead of a proof. A node accepts that only during the rolling upgrade of such a cluster, and
 * never sends it. Any thread.
 */
public final class PeerIdentity {
  /** Call metadata that carries the caller's id. */
  public static final String MEMBER_HEADER = "stele-peer";

  /** Call metadata that carries the secret, from a 1.2.0 node at a low feature level. */
  public static final String SECRET_HEADER = "stele-peer-secret";

  /** Call metadata that carries the caller's proof. */
  public static final String PROOF_HEADER = "stele-peer-proof";

  /** A relay's id as a peer starts with this, which no node's id can. */
  public static final String RELAY = "relay/";

  /** Relays come and go, so the cache of verified proofs needs a bound. */
  private static final int BELIEVED_MAX = 1_000;

  private final String memberId;
  private volatile Known known;
  private volatile IntSupplier featureLevel = () -> FeatureLevels.SECRET_STAYS_HERE;
  private volatile String incarnation = "";
  private volatile boolean hadLowLevel;

  /**
   * The cluster's secrets, and the proofs derived from them.
   *
   * @param secrets this node uses the first one, and accepts all
   * @param proofs this node's proofs, by called node
   * @param believed verified proofs of other nodes, by their ids
   */
  private record Known(
      List<String> secrets, Map<String, String> proofs, Map<String, String> believed) {
    static Known of(List<String> secrets) {
      return new Known(List.copyOf(secrets), new ConcurrentHashMap<>(), new ConcurrentHashMap<>());
    }
  }

  /**
   * @param memberId id of this node
   * @param secret shared by all nodes of the cluster
   */
  public PeerIdentity(String memberId, String secret) {
    this(memberId, List.of(secret));
  }

  /**
   * @param secrets at least one, see {@link #renew}
   */
  public PeerIdentity(String memberId, List<String> secrets) {
    this.memberId = memberId;
    this.known = Known.of(secrets);
  }

  /**
   * Replaces the secrets. This node uses the first one from now on, and accepts all. Existing
   * connections stay open. Returns whether anything changed.
   */
  public boolean renew(List<String> secrets) {
    if (known.secrets().equals(secrets)) {
      return false;
    }
    known = Known.of(secrets);
    return true;
  }

  public String memberId() {
    return memberId;
  }

  /** Call this before consensus starts. */
  public void incarnate(String own) {
    incarnation = own;
  }

  /**
   * One life of this node, which ends when it loses its data. Raft treats each as a different
   * server (decision 078). Empty for the first, and random for the others.
   */
  public String incarnation() {
    return incarnation;
  }

  /** See {@link RaftIds}. */
  public String raftId() {
    return RaftIds.of(memberId, incarnation);
  }

  public static boolean isRelay(String peer) {
    return peer.startsWith(RELAY);
  }

  public boolean isRelay() {
    return isRelay(memberId);
  }

  /** The secret that this node uses. Never send, log or show it. */
  public String secret() {
    return known.secrets().get(0);
  }

  /** All secrets that this node accepts. Never send, log or show them. */
  public List<String> secrets() {
    return known.secrets();
  }

  /**
   * @param level the feature level of this node's state; 0 as long as it has none
   */
  public void useFeatureLevel(IntSupplier level) {
    featureLevel = level;
    noteLevel();
  }

  /** The headers that authenticate this node to the node {@code called}. */
  public Map<String, String> shownTo(String called) {
    Known now = known;
    String proof =
        now.proofs().computeIfAbsent(called, id -> proof(now.secrets().get(0), memberId, id));
    return Map.of(MEMBER_HEADER, memberId, PROOF_HEADER, proof);
  }

  private int noteLevel() {
    int level = featureLevel.getAsInt();
    if (level > 0 && level < FeatureLevels.SECRET_STAYS_HERE) {
      hadLowLevel = true;
    }
    return level;
  }

  /**
   * A node without a state does not know the level. Peers apply a raise later than this node may,
   * so a low level counts until this node restarts.
   */
  private boolean acceptsSecret() {
    return noteLevel() == 0 || hadLowLevel;
  }

  /** The id of the node that calls this one with these headers. Empty if they don't prove it. */
  public Optional<String> caller(
      @Nullable String member, @Nullable String shownProof, @Nullable String shownSecret) {
    if (member == null || secret().isEmpty()) {
      return Optional.empty();
    }
    if (shownProof != null) {
      return isProof(member, shownProof) ? Optional.of(member) : Optional.empty();
    }
    return acceptsSecret() && secrets().stream().anyMatch(secret -> Hmac.equal(secret, shownSecret))
        ? Optional.of(member)
        : Optional.empty();
  }

  private boolean isProof(String member, String shown) {
    Known now = known;
    String before = now.believed().get(member);
    // Every forwarded call comes here. The length of a proof is no secret, so it needs no digest.
    if (before != null
        && MessageDigest.isEqual(
            before.getBytes(StandardCharsets.UTF_8), shown.getBytes(StandardCharsets.UTF_8))) {
      return true;
    }
    for (String secret : now.secrets()) {
      String right = proof(secret, member, memberId);
      if (Hmac.equal(right, shown)) {
        // Only authenticated names are cached, so outsiders can't fill the map.
        if (now.believed().size() >= BELIEVED_MAX) {
          now.believed().clear();
        }
        now.believed().put(member, right);
        return true;
      }
    }
    return false;
  }

  private static String proof(String secret, String caller, String called) {
    // A relay knows its upstreams only by address, so its proof is valid at every node.
    return Hmac.of(secret, "stele call", caller, isRelay(caller) ? "" : called);
  }

  @Override
  public String toString() {
    return "PeerIdentity[memberId=" + memberId + "]";
  }

  /** Proofs of knowledge of a secret (HMAC, RFC 2104, with SHA-256). */
  static final class Hmac {
    private static final String ALGORITHM = "HmacSHA256";

    private Hmac() {}

    /**
     * The proof for {@code texts} in hexadecimal.
     *
     * @param purpose distinguishes proofs that are made for different purposes
     */
    static String of(String secret, String purpose, String... texts) {
      ByteArrayOutputStream signed = new ByteArrayOutputStream();
      // Each text is preceded by its length, so that different lists never have equal bytes.
      try (DataOutputStream out = new DataOutputStream(signed)) {
        out.writeUTF(purpose);
        for (String text : texts) {
          out.writeUTF(text);
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      try {
        Mac mac = Mac.getInstance(ALGORITHM);
        mac.init(new SecretKeySpec(secret.getBytes(StandardCharsets.UTF_8), ALGORITHM));
        return HexFormat.of().formatHex(mac.doFinal(signed.toByteArray()));
      } catch (GeneralSecurityException e) {
        throw new LinkageError("every JDK has " + ALGORITHM, e);
      }
    }

    /** Compares two strings in a way that leaks nothing about them through timing. */
    static boolean equal(String right, @Nullable String shown) {
      // The digests have equal lengths, so the lengths of the texts are not revealed either.
      return MessageDigest.isEqual(sha256(right), sha256(shown == null ? "" : shown))
          && shown != null;
    }

    private static byte[] sha256(String text) {
      try {
        return MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
      } catch (NoSuchAlgorithmException e) {
        throw new LinkageError("every JDK has SHA-256", e);
      }
    }
  }
}
