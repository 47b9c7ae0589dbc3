// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/**
 * Repeats the handshake's certificate check for open connections, after the files have changed or a
 * certificate has expired. Thread-safe.
 *
 * <p>It closes connections only after a second reload, because a file that is cut between two CAs
 * looks like a removal.
 */
final class TrustMonitor {
  /**
   * A file that is cut between two certificates looks like the removal of a CA, so the next
   * periodic reload must confirm it.
   */
  private static final Duration CONFIRMATION = TlsContext.REFRESH_EVERY.minusSeconds(1);

  private final Set<Entry> open = ConcurrentHashMap.newKeySet();

  /** The other side's certificates; empty if it presented none. */
  static Optional<X509Certificate[]> chain(SSLSession session) {
    try {
      Certificate[] shown = session.getPeerCertificates();
      return Optional.of(Arrays.copyOf(shown, shown.length, X509Certificate[].class));
    } catch (SSLPeerUnverifiedException none) {
      return Optional.empty();
    }
  }

  /** See {@link ServerTls#monitor}. */
  Runnable add(SSLSession session, Check check, Consumer<String> close) {
    Optional<Entry> entry = chain(session).map(chain -> new Entry(chain, check, close));
    entry.ifPresent(open::add);
    return () -> entry.ifPresent(open::remove);
  }

  /**
   * @param files the digest of the files in use
   * @param deadlines the times at which trust in a CA ends
   */
  synchronized void recheck(String files, Stream<Instant> deadlines, Instant now) {
    Instant next = next(deadlines, now);
    open.forEach(entry -> entry.recheck(files, next, now));
  }

  /** The first of {@code deadlines} that has not passed. */
  private static Instant next(Stream<Instant> deadlines, Instant now) {
    return deadlines.filter(end -> !now.isAfter(end)).min(Instant::compareTo).orElse(Instant.MAX);
  }

  interface Check {
    void run(X509Certificate[] chain) throws CertificateProblem;
  }

  private final class Entry {
    private final X509Certificate[] chain;
    private final Check check;
    private final Consumer<String> close;

    /** Empty at first, because the files may have changed during the handshake. */
    private String acceptedBy = "";

    private Instant acceptedUntil = Instant.MIN;
    private @Nullable Instant refusedSince;

    Entry(X509Certificate[] chain, Check check, Consumer<String> close) {
      this.chain = chain;
      this.check = check;
      this.close = close;
    }

    void recheck(String files, Instant deadline, Instant now) {
      boolean sameFiles = files.equals(acceptedBy);
      try {
        if (!sameFiles || now.isAfter(acceptedUntil)) {
          check.run(chain);
          Stream<Instant> expiries = Stream.of(chain).map(one -> one.getNotAfter().toInstant());
          acceptedBy = files;
          acceptedUntil = next(Stream.concat(expiries, Stream.of(deadline)), now);
        }
        refusedSince = null;
      } catch (CertificateProblem e) {
        if (refusedSince == null) {
          refusedSince = now;
        }
        if (sameFiles || Duration.between(refusedSince, now).abs().compareTo(CONFIRMATION) >= 0) {
          open.remove(this);
          close.accept(String.valueOf(e.getMessage()));
        }
      }
    }
  }
}
