// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import dev.stele.tls.internal.PlatformFiles;
import dev.stele.tls.internal.PrivateFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.PrivateKey;
import java.security.cert.CertificateEncodingException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Certificates and keys as text files (PEM, RFC 7468). */
public final class PemFiles {
  /** The maximum file size. A larger file is not a certificate or key file. */
  static final int MAX_BYTES = 1 << 20;

  private static final Pattern HEADER = Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----");
  private static final Pattern FOOTER = Pattern.compile("-----END ([A-Z0-9 ]+)(?=-----)");
  private static final String BEGIN = "-----BEGIN";
  private static final String CERTIFICATE = "CERTIFICATE";
  private static final Set<String> CERTIFICATES = Set.of(CERTIFICATE, "X509 CERTIFICATE", "PKCS7");
  private static final String KEY = "PRIVATE KEY";
  private static final String SUPPORTED_KEYS = "RSA, ECDSA (P-256, P-384, P-521) and Ed25519";

  /** The first byte of a file that is DER instead of PEM. */
  private static final byte DER_SEQUENCE = 0x30;

  private static final int LINE = 64;

  private PemFiles() {}

  /**
   * @param text the Base64 content
   * @param end the offset after the footer
   */
  private record Block(String type, String text, int end) {
    byte[] content(Path file) throws CertificateProblem {
      try {
        return Base64.getMimeDecoder().decode(text);
      } catch (IllegalArgumentException e) {
        throw new CertificateProblem(file + " is damaged: " + e.getMessage(), e);
      }
    }
  }

  /**
   * Reads the certificates in {@code file}, at least one.
   *
   * @throws CertificateProblem if the file has none, or cannot be read
   */
  public static List<X509Certificate> certificates(Path file) throws CertificateProblem {
    return certificates(file, read(file));
  }

  static List<X509Certificate> certificates(Path file, byte[] bytes) throws CertificateProblem {
    List<X509Certificate> found = new ArrayList<>();
    List<Block> blocks = blocks(bytes);
    for (Block block : blocks) {
      if (CERTIFICATES.contains(block.type())) {
        found.addAll(decode(file, block.content(file)));
      }
    }
    if (blocks.isEmpty() && bytes.length > 0 && bytes[0] == DER_SEQUENCE) {
      found.addAll(decode(file, bytes));
    }
    if (found.isEmpty()) {
      throw new CertificateProblem(file + " contains no certificate (\"BEGIN CERTIFICATE\")");
    }
    return List.copyOf(found);
  }

  private static List<X509Certificate> decode(Path file, byte[] der) throws CertificateProblem {
    try {
      List<X509Certificate> certificates =
          CertificateFactory.getInstance("X.509")
              .generateCertificates(new ByteArrayInputStream(der))
              .stream()
              .map(X509Certificate.class::cast)
              .toList();
      // The JDK decodes names on first use, and reports some damage with unchecked exceptions.
      certificates.forEach(CertificateName::hosts);
      return certificates;
    } catch (CertificateException | RuntimeException e) {
      throw new CertificateProblem(file + " has a damaged certificate: " + e.getMessage(), e);
    } catch (StackOverflowError e) {
      // Older updates of the JDK do not limit their recursion.
      throw new CertificateProblem(file + " has a damaged certificate: it is nested too deeply");
    }
  }

  /**
   * Reads the private key in {@code file}.
   *
   * @throws CertificateProblem if the file has no usable key
   */
  public static PrivateKey key(Path file) throws CertificateProblem {
    return key(file, read(file));
  }

  static PrivateKey key(Path file, byte[] bytes) throws CertificateProblem {
    for (Block block : blocks(bytes)) {
      if (block.type().endsWith(KEY)) {
        return key(file, block);
      }
    }
    return PrivateKeys.pkcs8(bytes)
        .or(() -> PrivateKeys.pkcs1(bytes))
        .or(() -> PrivateKeys.sec1(bytes))
        .orElseThrow(() ->
            new CertificateProblem(file + " contains no private key (\"BEGIN PRIVATE KEY\")"));
  }

  private static PrivateKey key(Path file, Block block) throws CertificateProblem {
    if (block.type().startsWith("ENCRYPTED") || block.text().contains("Proc-Type: 4,ENCRYPTED")) {
      throw new CertificateProblem(
          "the key in %s is encrypted. Decrypt it: openssl pkey -in %s -out decrypted.key"
              .formatted(file, file));
    }
    byte[] der = block.content(file);
    Optional<PrivateKey> key =
        switch (block.type()) {
          case KEY -> PrivateKeys.pkcs8(der);
          case "RSA " + KEY -> PrivateKeys.pkcs1(der);
          case "EC " + KEY -> PrivateKeys.sec1(der);
          default -> Optional.empty();
        };
    return key.orElseThrow(() -> unusableKey(file, "it is damaged or of another type"));
  }

  static CertificateProblem unusableKey(Path file, String why) {
    return new CertificateProblem(
        "cannot use the key in %s: %s. Supported are %s keys, as PKCS #8, PKCS #1 or SEC 1"
            .formatted(file, why, SUPPORTED_KEYS));
  }

  /** Whether a block has begun, but does not end. */
  static boolean isTruncated(byte[] bytes) {
    int end = blocks(bytes).stream().mapToInt(Block::end).max().orElse(0);
    return new String(bytes, end, bytes.length - end, StandardCharsets.ISO_8859_1)
        .lines()
        .anyMatch(line -> line.startsWith(BEGIN) || (!line.isEmpty() && BEGIN.startsWith(line)));
  }

  private static List<Block> blocks(byte[] bytes) {
    String text = new String(bytes, StandardCharsets.ISO_8859_1);
    // A search for the footer of each unfinished block would take quadratic time.
    Map<String, Integer> lastFooters = new HashMap<>();
    FOOTER.matcher(text).results().forEach(one -> lastFooters.put(one.group(1), one.start()));
    List<Block> blocks = new ArrayList<>();
    Matcher header = HEADER.matcher(text);
    int from = 0;
    while (header.find(from)) {
      String type = header.group(1);
      from = header.start() + 1;
      if (lastFooters.getOrDefault(type, -1) >= header.end()) {
        String footer = "-----END " + type + "-----";
        int at = text.indexOf(footer, header.end());
        from = at + footer.length();
        blocks.add(new Block(type, text.substring(header.end(), at), from));
      }
    }
    return blocks;
  }

  static byte[] read(Path file) throws CertificateProblem {
    try {
      if (Files.size(file) > MAX_BYTES) {
        throw new CertificateProblem(file + " is too large for certificates or a key");
      }
      return Files.readAllBytes(file);
    } catch (NoSuchFileException e) {
      throw new CertificateProblem("there is no file " + file, e);
    } catch (AccessDeniedException e) {
      throw new CertificateProblem(
          "%s is not readable by the user %s%s"
              .formatted(
                  file,
                  System.getProperty("user.name"),
                  mode(file).map(mode -> " (its mode is " + mode + ")").orElse("")),
          e);
    } catch (IOException e) {
      throw new CertificateProblem(file + " can't be read: " + e.getMessage(), e);
    }
  }

  private static Optional<String> mode(Path file) {
    try {
      return Optional.of(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)));
    } catch (IOException | UnsupportedOperationException unknown) {
      return Optional.empty();
    }
  }

  /** Whether {@code file} is world-readable. */
  static boolean isOpenToAll(Path file) {
    try {
      return Files.getPosixFilePermissions(file).contains(PosixFilePermission.OTHERS_READ);
    } catch (IOException | UnsupportedOperationException unknown) {
      return false;
    }
  }

  /**
   * Writes certificates to a file.
   *
   * @param replace whether to overwrite an existing file
   * @throws IOException also if the file exists and {@code replace} is false
   */
  public static void write(Path file, List<X509Certificate> certificates, boolean replace)
      throws IOException {
    StringBuilder text = new StringBuilder();
    for (X509Certificate certificate : certificates) {
      try {
        text.append(text(CERTIFICATE, certificate.getEncoded()));
      } catch (CertificateEncodingException e) {
        throw new IOException(e);
      }
    }
    write(file, text.toString(), false, replace);
  }

  /** Writes a key in the same way; only the file's owner may read it. */
  public static void write(Path file, PrivateKey key, boolean replace) throws IOException {
    write(file, text(KEY, key.getEncoded()), true, replace);
  }

  private static void write(Path file, String text, boolean isSecret, boolean replace)
      throws IOException {
    boolean posix = FileSystems.getDefault().supportedFileAttributeViews().contains("posix");
    FileAttribute<?>[] attributes = PrivateFiles.mode(file, isSecret ? "rw-------" : "rw-r--r--");
    if (!replace) {
      Files.createFile(file, attributes);
      if (isSecret) {
        PrivateFiles.restrictAcl(file);
      }
      Files.writeString(file, text);
      return;
    }
    // Replace atomically: a concurrent reader sees either the old file or the new one.
    boolean exists = Files.exists(file);
    Path target = exists ? file.toRealPath() : file.toAbsolutePath();
    Path whole =
        Files.createTempFile(
            target.getParent(), target.getFileName().toString(), ".new", attributes);
    try {
      if (exists) {
        PrivateFiles.copyAcl(target, whole);
      } else if (isSecret) {
        PrivateFiles.restrictAcl(whole);
      }
      Files.writeString(whole, text);
      if (exists && posix) {
        // A node that runs as another user must still be able to read its renewed files.
        PosixFileAttributes old = Files.readAttributes(target, PosixFileAttributes.class);
        PosixFileAttributeView view =
            Files.getFileAttributeView(
                whole, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
        view.setGroup(old.group());
        view.setOwner(old.owner());
        view.setPermissions(old.permissions());
      }
      PlatformFiles.rename(whole, target);
    } finally {
      Files.deleteIfExists(whole);
    }
  }

  private static String text(String type, byte[] content) {
    String body = Base64.getMimeEncoder(LINE, new byte[] {'\n'}).encodeToString(content);
    return "-----BEGIN " + type + "-----\n" + body + "\n-----END " + type + "-----\n";
  }
}
