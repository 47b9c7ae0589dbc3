// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.user;

import dev.stele.server.api.etcd.EtcdError;
import dev.stele.server.api.etcd.EtcdErrors;
import dev.stele.server.api.etcd.EtcdLeader;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.ServerContext;
import dev.stele.tls.AccessToken;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;

/**
 * Derives an etcd user's access token from its password. The store keeps only the token's hash, as
 * for any token. The salt is the cluster id and the user's name, which a restore keeps.
 */
public final class Passwords {
  /** Part of the stored hashes: changing it invalidates every password. */
  private static final int ITERATIONS = 100_000;

  private static final int TOKEN_BITS = 256;
  private static final int MAX_QUEUED = 256;
  private static final int MAX_CHARS = 1_024;
  private static final Pattern TOKEN = Pattern.compile("stele_[A-Za-z0-9_-]{43}");

  private final ServerContext context;

  /** Anyone can send a password, so this takes one core at most. */
  private final ThreadPoolExecutor thread =
      new ThreadPoolExecutor(
          0,
          1,
          1,
          TimeUnit.SECONDS,
          new ArrayBlockingQueue<>(MAX_QUEUED),
          WorkerThread.named("stele-passwords"));

  public Passwords(ServerContext context) {
    this.context = context;
  }

  /** The token that {@code password} stands for. An access token stands for itself. */
  CompletableFuture<CallResult<AccessToken>> token(Call call, String user, String password) {
    if (TOKEN.matcher(password).matches()) {
      return CallResult.now(AccessToken.of(password).orElseThrow());
    }
    if (password.isEmpty() || password.length() > MAX_CHARS || !Accounts.isName(user)) {
      return CallResult.now(EtcdError.AUTH_FAILED.failure());
    }
    String salt = context.store().meta().identity().orElseThrow().clusterId() + "/" + user;
    try {
      return CompletableFuture.supplyAsync(
          () ->
              call.remainingNanos() <= 0 || thread.isShutdown()
                  ? new CallResult.Failed<>(EtcdError.TOO_MANY_REQUESTS.failure())
                  : new CallResult.Given<>(derive(password, salt)),
          thread);
    } catch (RejectedExecutionException full) {
      return CallResult.now(EtcdError.TOO_MANY_REQUESTS.failure());
    }
  }

  /** The hash to store for a new password. */
  CompletableFuture<CallResult<String>> hash(Call call, String user, String password) {
    Accounts.requireName(user, EtcdError.USER_EMPTY);
    if (context.tls().context().isEmpty()) {
      throw EtcdErrors.invalid("passwords require TLS: restart the cluster with certificates");
    }
    if (password.isEmpty() || password.length() > MAX_CHARS) {
      throw EtcdErrors.invalid("a password must have 1 to " + MAX_CHARS + " characters");
    }
    return EtcdLeader.then(token(call, user, password), token -> CallResult.now(token.sha256()));
  }

  private static AccessToken derive(String password, String salt) {
    PBEKeySpec input =
        new PBEKeySpec(
            password.toCharArray(), salt.getBytes(StandardCharsets.UTF_8), ITERATIONS, TOKEN_BITS);
    try {
      byte[] key =
          SecretKeyFactory.getInstance("PBKDF2WithHmacSHA256").generateSecret(input).getEncoded();
      return AccessToken.of("stele_" + Base64.getUrlEncoder().withoutPadding().encodeToString(key))
          .orElseThrow();
    } catch (GeneralSecurityException e) {
      throw new LinkageError("every JDK has PBKDF2", e);
    }
  }

  public void close() {
    thread.shutdown();
  }
}
