// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.port.Ticker;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.concurrent.locks.LockSupport;

/** Computes the SHA-256 of files for checkpoints. Any thread; blocks on the disk. */
final class FileHash {
  private static final int PIECE_BYTES = 1 << 20;

  private final Ticker ticker;
  private final boolean rests;

  private FileHash(Ticker ticker, boolean rests) {
    this.ticker = ticker;
    this.rests = rests;
  }

  /** Reads as fast as possible, for a node that can't do anything else until it is done. */
  static FileHash quick() {
    return new FileHash(Ticker.SYSTEM, false);
  }

  /**
   * Sleeps after each chunk for as long as reading it took, which leaves at least half of a CPU and
   * of the disk's time to other work.
   */
  static FileHash resting(Ticker ticker) {
    return new FileHash(ticker, true);
  }

  /** The hash of {@code file} in lower-case hexadecimal. */
  String sha256(Path file) throws IOException {
    return sha256(file, () -> {});
  }

  /** The same. Runs {@code progress} after each part. */
  String sha256(Path file, Runnable progress) throws IOException {
    MessageDigest digest = sha256();
    byte[] piece = new byte[PIECE_BYTES];
    try (InputStream in = Files.newInputStream(file)) {
      while (true) {
        long began = ticker.nanos();
        int length = in.readNBytes(piece, 0, PIECE_BYTES);
        digest.update(piece, 0, length);
        progress.run();
        if (length < PIECE_BYTES) {
          return HexFormat.of().formatHex(digest.digest());
        }
        if (rests) {
          LockSupport.parkNanos(ticker.nanos() - began);
        }
      }
    }
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java has SHA-256", e);
    }
  }
}
