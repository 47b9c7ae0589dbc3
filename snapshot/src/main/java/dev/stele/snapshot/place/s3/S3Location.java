// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place.s3;

import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A parsed {@code s3://bucket/prefix?endpoint=…&region=…&path-style=…&checksum=…}. Independent of
 * the AWS SDK.
 *
 * @param prefix the prefix of all keys; empty, or ending with a slash
 * @param endpoint empty: Amazon S3
 * @param region empty: the SDK's default
 * @param pathStyle whether the bucket is in the path instead of the host name
 * @param checksum the checksum for uploads
 */
public record S3Location(
    String bucket,
    String prefix,
    Optional<URI> endpoint,
    Optional<String> region,
    boolean pathStyle,
    Checksum checksum) {
  private static final String START = "s3://";
  private static final Pattern BUCKET =
      Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{1,61}[A-Za-z0-9]");
  private static final Pattern REGION = Pattern.compile("[a-z0-9-]{1,64}");
  private static final List<String> PARAMETERS =
      List.of("endpoint", "region", "path-style", "checksum");

  /** S3 allows 1,024 bytes for a key; a snapshot's name needs some of them. */
  private static final int MAX_PREFIX_BYTES = 900;

  /**
   * Parses a location.
   *
   * @throws IllegalArgumentException if a part is invalid; the message names it
   */
  public static S3Location parse(String location) {
    if (!location.regionMatches(true, 0, START, 0, START.length())) {
      throw new IllegalArgumentException("an S3 place must have the form s3://bucket/prefix");
    }
    String[] parts = location.substring(START.length()).split("\\?", 2);
    String[] path = parts[0].split("/", 2);
    Map<String, String> parameters = parameters(parts.length < 2 ? "" : parts[1]);
    Optional<URI> endpoint =
        Optional.ofNullable(parameters.get("endpoint")).map(S3Location::endpoint);
    return new S3Location(
        bucket(path[0]),
        prefix(path.length < 2 ? "" : path[1]),
        endpoint,
        Optional.ofNullable(parameters.get("region")).map(S3Location::region),
        pathStyle(parameters.get("path-style"), endpoint.isPresent()),
        checksum(parameters.getOrDefault("checksum", "sha256")));
  }

  private static String bucket(String name) {
    if (name.contains("@")) {
      // Do not repeat the text in the message: it may be a secret.
      throw new IllegalArgumentException(
          "the place must not contain credentials: provide them to the AWS SDK, for example"
              + " in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    }
    if (!BUCKET.matcher(name).matches()) {
      throw new IllegalArgumentException("'" + name + "' is not a valid bucket name");
    }
    return name;
  }

  private static String prefix(String path) {
    String prefix = path.replaceAll("^/+|/+$", "");
    if (prefix.getBytes(StandardCharsets.UTF_8).length > MAX_PREFIX_BYTES) {
      throw new IllegalArgumentException(
          "the prefix is longer than " + MAX_PREFIX_BYTES + " bytes");
    }
    return prefix.isEmpty() ? "" : prefix + "/";
  }

  private static Map<String, String> parameters(String query) {
    Map<String, String> parameters = new LinkedHashMap<>();
    for (String parameter : query.isEmpty() ? new String[0] : query.split("&", -1)) {
      String[] parts = parameter.split("=", 2);
      if (!PARAMETERS.contains(parts[0])) {
        throw new IllegalArgumentException(
            "unknown S3 parameter '%s'; valid parameters are %s"
                .formatted(parts[0], String.join(", ", PARAMETERS)));
      }
      String value = parts.length < 2 ? "" : URLDecoder.decode(parts[1], StandardCharsets.UTF_8);
      if (parameters.put(parts[0], value) != null) {
        throw new IllegalArgumentException(parts[0] + " is given twice");
      }
    }
    return parameters;
  }

  private static URI endpoint(String text) {
    try {
      URI endpoint = new URI(text);
      boolean web = "http".equals(endpoint.getScheme()) || "https".equals(endpoint.getScheme());
      if (web && endpoint.getHost() != null && endpoint.getUserInfo() == null) {
        return endpoint;
      }
    } catch (URISyntaxException e) {
      throw new IllegalArgumentException("the endpoint '" + text + "' is not a valid URL", e);
    }
    throw new IllegalArgumentException(
        "the endpoint '" + text + "' is not of the form https://host:port");
  }

  private static String region(String name) {
    if (!REGION.matcher(name).matches()) {
      throw new IllegalArgumentException("'" + name + "' is not a valid region name");
    }
    return name;
  }

  private static boolean pathStyle(@Nullable String value, boolean own) {
    if (value == null) {
      // Few object stores other than Amazon S3 have a host name for each bucket.
      return own;
    }
    if (!value.equals("true") && !value.equals("false")) {
      throw new IllegalArgumentException(
          "path-style must be true or false, but is '" + value + "'");
    }
    return value.equals("true");
  }

  private static Checksum checksum(String name) {
    return switch (name) {
      case "sha256" -> Checksum.SHA256;
      case "md5" -> Checksum.MD5;
      default ->
          throw new IllegalArgumentException(
              "checksum must be sha256 or md5, but is '" + name + "'");
    };
  }

  /** Normalizes an endpoint, so that equivalent spellings give the same text. */
  static String normal(URI endpoint) {
    int usual = "https".equals(endpoint.getScheme()) ? 443 : 80;
    int port = endpoint.getPort() < 0 ? usual : endpoint.getPort();
    String path = endpoint.getPath().replaceAll("/+$", "");
    return endpoint.getScheme()
        + "://"
        + endpoint.getHost().toLowerCase(Locale.ROOT)
        + ":"
        + port
        + path;
  }

  /** The text form, without parameters. */
  @Override
  public String toString() {
    return START + bucket + "/" + prefix;
  }
}
