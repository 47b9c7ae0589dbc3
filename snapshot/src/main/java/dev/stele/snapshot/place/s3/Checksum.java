// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place.s3;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;

/**
 * The checksum that is sent with an object. The object store rejects an upload that does not match
 * it.
 */
public enum Checksum {
  /** In the header {@code x-amz-checksum-sha256}. */
  SHA256("SHA-256"),

  /** In the header {@code Content-MD5}, for object stores that support no other. */
  MD5("MD5");

  private final String algorithm;

  Checksum(String algorithm) {
    this.algorithm = algorithm;
  }

  /** Computes the checksum of all bytes, encoded for the HTTP header. */
  String of(InputStream in) throws IOException {
    MessageDigest digest;
    try {
      digest = MessageDigest.getInstance(algorithm);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
    in.transferTo(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
    return Base64.getEncoder().encodeToString(digest.digest());
  }
}
