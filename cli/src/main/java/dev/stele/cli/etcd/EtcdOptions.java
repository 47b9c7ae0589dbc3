// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import dev.stele.cli.CliException;
import dev.stele.cli.FileArguments;
import dev.stele.cli.FileProblem;
import dev.stele.cli.Terminal;
import dev.stele.proto.etcd.AuthenticateRequest;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.PemFiles;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import javax.net.ssl.KeyManagerFactory;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that say where etcd is, and how to authenticate to it. */
public final class EtcdOptions {
  private static final int PASSWORD_FILE_MAX_BYTES = 64 << 10;

  private static final int MAX_PORT = 65_535;

  @Option(
      names = "--from",
      paramLabel = "URL",
      description = "The client URL of one etcd member, such as https://10.0.0.1:2379.")
  private @Nullable String from;

  @Option(
      names = {"--ca", "--cacert"},
      paramLabel = "FILE",
      description = "The CA certificates that etcd's certificate is checked against.")
  private @Nullable Path ca;

  @Option(names = "--cert", paramLabel = "FILE", description = "A client certificate for etcd.")
  private @Nullable Path cert;

  @Option(
      names = {"--cert-key", "--key"},
      paramLabel = "FILE",
      description = "The client certificate's private key.")
  private @Nullable Path key;

  @Option(
      names = "--user",
      paramLabel = "NAME",
      description = "An etcd user that can read all keys.")
  private @Nullable String user;

  @Option(
      names = "--password-file",
      paramLabel = "FILE",
      description = "A file with the user's password, or - for standard input.")
  private @Nullable Path passwordFile;

  @Option(
      names = "--timeout",
      paramLabel = "DURATION",
      description = "The timeout of each request to etcd, including retries (default: 30s).")
  private Duration timeout = Duration.ofSeconds(30);

  boolean hasUrl() {
    return from != null;
  }

  /** Whether any option names an etcd or a credential for it. */
  boolean isUsed() {
    return hasUrl() || Stream.of(ca, cert, key, user, passwordFile).anyMatch(Objects::nonNull);
  }

  /** Checks the options, and connects. */
  EtcdSource connect(Terminal terminal) throws IOException, InterruptedException {
    if (timeout.isZero()) {
      throw CliException.badInput("--timeout", "must be greater than 0");
    }
    boolean hasTlsFiles = ca != null || cert != null || key != null;
    URI url = url(Objects.requireNonNull(from), hasTlsFiles);
    boolean tls = url.getScheme().equals("https");
    if (hasTlsFiles && !tls) {
      throw CliException.badInput(
          "--from", "must begin with https:// when certificates are given, but is " + from);
    }
    ChannelCredentials credentials =
        tls ? tls(terminal, ca, cert, key) : InsecureChannelCredentials.create();
    return EtcdSource.connect(url, credentials, login(terminal), timeout);
  }

  private static URI url(String from, boolean hasTlsFiles) {
    CliException invalid =
        CliException.badInput(
            "--from", "must be one URL such as https://10.0.0.1:2379, but is '" + from + "'");
    URI url;
    try {
      url = new URI(from.contains("://") ? from : (hasTlsFiles ? "https://" : "http://") + from);
    } catch (URISyntaxException e) {
      throw invalid;
    }
    if (!List.of("http", "https").contains(String.valueOf(url.getScheme()))
        || url.getHost() == null
        || url.getUserInfo() != null
        || url.getPort() < 1
        || url.getPort() > MAX_PORT
        || !List.of("", "/").contains(url.getPath())) {
      throw invalid;
    }
    return url;
  }

  private Optional<AuthenticateRequest> login(Terminal terminal) {
    if (user == null && passwordFile == null) {
      return Optional.empty();
    }
    if (user == null || passwordFile == null) {
      throw CliException.badInput("--user", "--user and --password-file must be given together");
    }
    String password = password(terminal, "--password-file", passwordFile);
    return Optional.of(
        AuthenticateRequest.newBuilder().setName(user).setPassword(password).build());
  }

  /** The first line of {@code file}. */
  static String password(Terminal terminal, String option, Path file) {
    try (InputStream in = FileArguments.open(terminal, file)) {
      byte[] text = in.readNBytes(PASSWORD_FILE_MAX_BYTES);
      return new String(text, StandardCharsets.UTF_8).lines().findFirst().orElse("");
    } catch (IOException e) {
      throw CliException.badInput(
          option, "cannot read " + FileProblem.of(terminal.resolve(file), e));
    }
  }

  /** The client's certificate is not checked: those of etcd lack the names that Stele's have. */
  public static ChannelCredentials tls(
      Terminal terminal, @Nullable Path ca, @Nullable Path cert, @Nullable Path key)
      throws IOException {
    if ((cert == null) != (key == null)) {
      throw CliException.badInput("--cert", "--cert and --cert-key must be given together");
    }
    TlsChannelCredentials.Builder credentials = TlsChannelCredentials.newBuilder();
    try {
      if (ca != null) {
        TlsFiles trusted =
            new TlsFiles(
                readable(terminal, "--ca", ca),
                Optional.empty(),
                Optional.empty(),
                Optional.empty());
        credentials.trustManager(TlsContext.ofClient(trusted).servers());
      }
      if (cert != null && key != null) {
        char[] noPassword = new char[0];
        KeyStore own = emptyKeyStore();
        own.setKeyEntry(
            "client",
            PemFiles.key(readable(terminal, "--cert-key", key)),
            noPassword,
            PemFiles.certificates(readable(terminal, "--cert", cert))
                .toArray(X509Certificate[]::new));
        KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
        keys.init(own, noPassword);
        credentials.keyManager(keys.getKeyManagers());
      }
    } catch (CertificateProblem e) {
      throw CliException.badInput("arguments", String.valueOf(e.getMessage()));
    } catch (GeneralSecurityException e) {
      throw CliException.badInput("--cert", "cannot use the certificate: " + e.getMessage());
    }
    return credentials.build();
  }

  private static KeyStore emptyKeyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    return store;
  }

  private static Path readable(Terminal terminal, String option, Path file) {
    return FileArguments.readable(terminal, option, file, FileArguments.SMALL_BYTES);
  }
}
