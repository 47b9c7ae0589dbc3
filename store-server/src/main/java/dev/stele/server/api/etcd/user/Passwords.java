// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.user;

import dev.stele.server.api.etcd.EtcdError;
import dev.stele.server.api.etcd.EtcdErrors;
import dev.stele.server.api.etcd.EtcdLeader;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.LoginToken;
import dev.stele.server.request.ServerContext;
import dev.stele.tls.AccessToken;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.regex.Pattern;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;

/**
 * Derives an etcd user's {@link Secret} from its password. The store keeps only a hash, as for any
 * token. The salt is the cluster id and the user's name, which a restore keeps.
 */
public final class Passwords {
  /** Part of the stored hashes: changing it invalidates every password. */
  private static final int ITERATIONS = 100_000;

  private static final int SECRET_BYTES = 32;
  private static final int MAX_QUEUED = 256;
  public static final int MAX_CHARS = 1_024;
  private static final String NO_TOKEN_SHA256 = "0".repeat(64);
  private static final Pattern TOKEN = Pattern.compile("stele_[A-Za-z0-9_-]{43}");

  private final ServerContext context;
  private final boolean areAccepted;

  /** Anyone can send a password, so this takes one core at most. */
  private final TurnQueue thread = new TurnQueue(MAX_QUEUED, WorkerThread.named("stele-passwords"));

  /** Each user's last correct password, because Go's client logs in again before every stream. */
  private final Map<String, Derived> known = new ConcurrentHashMap<>();

  /** Keeps the digests in {@link #known} from being precomputed. */
  private final String pepper = UUID.randomUUID().toString();

  private record Derived(Bytes digest, Secret secret) {}

  /**
   * What a password stands for.
   *
   * @param token never expires. Its hash is stored below {@link FeatureLevels#LOGIN_TOKENS}
   * @param signer signs login tokens, and cannot be derived from {@code token}. Empty if the
   *     password is an access token, which stands for itself
   */
  record Secret(AccessToken token, Optional<LoginToken.Signer> signer) {
    static Secret of(AccessToken token) {
      return new Secret(token, Optional.empty());
    }

    boolean hasStoredToken(Permissions permissions) {
      return permissions.holder(token.sha256()).isPresent();
    }

    boolean hasStoredKey(Permissions permissions) {
      return signer.flatMap(own -> permissions.holder(own.keySha256())).isPresent();
    }
  }

  /**
   * @param hasPlaintext whether {@code etcd.plaintext} has an address
   */
  public Passwords(ServerContext context, boolean hasPlaintext) {
    this.context = context;
    this.areAccepted = hasPlaintext || context.tls().forEtcdClients().isPresent();
  }

  /**
   * The permission facts of etcd's user root in a new store, by name. Every node derives the same.
   *
   * @param password empty if root can only present a certificate
   */
  public static Map<String, String> rootUser(String clusterId, Optional<String> password) {
    return Accounts.root(
        password
            .map(text ->
                TOKEN.matcher(text).matches()
                    ? AccessToken.of(text).orElseThrow()
                    : derive(text, salt(clusterId, Accounts.ROOT)).token())
            .map(AccessToken::sha256)
            .orElse(NO_TOKEN_SHA256));
  }

  private static String salt(String clusterId, String user) {
    return clusterId + "/" + user;
  }

  /** Whether any address of this node accepts passwords. */
  boolean areAccepted() {
    return areAccepted;
  }

  /**
   * What {@code password} stands for.
   *
   * @param from the host or caller that asks
   */
  CompletableFuture<CallResult<Secret>> secret(
      Call call, String from, String user, String password) {
    if (TOKEN.matcher(password).matches()) {
      return CallResult.now(Secret.of(AccessToken.of(password).orElseThrow()));
    }
    if (password.isEmpty() || password.length() > MAX_CHARS || !Accounts.isName(user)) {
      return CallResult.now(EtcdError.AUTH_FAILED.failure());
    }
    String salt = salt(context.store().meta().identity().orElseThrow().clusterId(), user);
    Bytes digest = digest(salt, password);
    Optional<Secret> recalled = recall(user, digest);
    if (recalled.isPresent()) {
      return CallResult.now(recalled.get());
    }
    try {
      return CompletableFuture.supplyAsync(
          () ->
              call.cancelled() || call.remainingNanos() <= 0 || thread.isClosed()
                  ? new CallResult.Failed<>(EtcdError.TOO_MANY_REQUESTS.failure())
                  : new CallResult.Given<>(
                      recall(user, digest)
                          .orElseGet(() -> remember(user, digest, derive(password, salt)))),
          task -> thread.execute(share(from, user), task));
    } catch (RejectedExecutionException full) {
      return CallResult.now(EtcdError.TOO_MANY_REQUESTS.failure());
    }
  }

  /** A login has no caller yet. Invented user names count as one, or each would get a turn. */
  private Share share(String from, String user) {
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      return new Share(from + " " + (snapshot.permissions().hasToken(user) ? user : ""), false);
    }
  }

  private Optional<Secret> recall(String user, Bytes digest) {
    return Optional.ofNullable(known.get(user))
        .filter(last -> last.digest().equals(digest))
        .map(Derived::secret);
  }

  private Secret remember(String user, Bytes digest, Secret secret) {
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      Permissions permissions = snapshot.permissions();
      if (secret.hasStoredKey(permissions) || secret.hasStoredToken(permissions)) {
        known.keySet().removeIf(name -> !permissions.hasToken(name));
        known.put(user, new Derived(digest, secret));
      }
    }
    return secret;
  }

  private Bytes digest(String salt, String password) {
    try {
      return Bytes.wrap(
          MessageDigest.getInstance("SHA-256")
              .digest((pepper + salt + "/" + password).getBytes(StandardCharsets.UTF_8)));
    } catch (NoSuchAlgorithmException e) {
      throw new LinkageError("every JDK has SHA-256", e);
    }
  }

  /** The hash to store for a new password. */
  CompletableFuture<CallResult<String>> hash(Call call, String user, String password) {
    Accounts.requireName(user, EtcdError.USER_EMPTY);
    if (!areAccepted) {
      throw EtcdErrors.invalid("passwords require TLS: restart the cluster with certificates");
    }
    if (password.isEmpty() || password.length() > MAX_CHARS) {
      throw EtcdErrors.invalid("a password must have 1 to " + MAX_CHARS + " characters");
    }
    return EtcdLeader.then(
        secret(call, call.caller().name(), user, password),
        secret ->
            CallResult.now(
                secret
                    .signer()
                    .filter(any -> signsLogins())
                    .map(LoginToken.Signer::keySha256)
                    .orElseGet(secret.token()::sha256)));
  }

  /** Whether every node and relay can verify a {@link LoginToken}. */
  boolean signsLogins() {
    return context.store().meta().featureLevel() >= FeatureLevels.LOGIN_TOKENS;
  }

  private static Secret derive(String password, String salt) {
    PBEKeySpec input =
        new PBEKeySpec(
            password.toCharArray(),
            salt.getBytes(StandardCharsets.UTF_8),
            ITERATIONS,
            2 * SECRET_BYTES * Byte.SIZE);
    try {
      byte[] key =
          SecretKeyFactory.getInstance("PBKDF2WithHmacSHA256").generateSecret(input).getEncoded();
      String token =
          Base64.getUrlEncoder().withoutPadding().encodeToString(Arrays.copyOf(key, SECRET_BYTES));
      return new Secret(
          AccessToken.of("stele_" + token).orElseThrow(),
          Optional.of(new LoginToken.Signer(Arrays.copyOfRange(key, SECRET_BYTES, key.length))));
    } catch (GeneralSecurityException e) {
      throw new LinkageError("every JDK has PBKDF2", e);
    }
  }

  public void close() {
    thread.close();
  }
}
