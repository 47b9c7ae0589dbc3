// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place.s3;

import dev.stele.snapshot.place.Patience;
import dev.stele.snapshot.place.PlaceKinds;
import dev.stele.snapshot.place.PlaceOwner;
import dev.stele.snapshot.place.Pointer;
import dev.stele.snapshot.place.PublishedSnapshot;
import dev.stele.snapshot.place.SnapshotPlace;
import dev.stele.snapshot.place.s3.MultipartUpload.Sizes;
import java.io.ByteArrayInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.ResponseInputStream;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.HttpStatusCode;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpConfigurationOption;
import software.amazon.awssdk.http.SdkHttpService;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.regions.providers.AwsProfileRegionProvider;
import software.amazon.awssdk.regions.providers.AwsRegionProviderChain;
import software.amazon.awssdk.regions.providers.SystemSettingsRegionProvider;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.NoSuchBucketException;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.utils.AttributeMap;

/**
 * A bucket, or a prefix in one, in an S3-compatible object store. An object appears only when it is
 * complete and its checksum matches. The pointer is the object {@code latest}.
 */
public final class S3Place implements SnapshotPlace {
  /** The maximum file size that S3 accepts in one request. Larger files are uploaded in parts. */
  public static final long MAX_FILE_BYTES = 5L << 30;

  private final S3Location location;
  private final SdkHttpClient http;
  private final S3Client client;
  private final Duration start;
  private final Sizes sizes;

  private S3Place(
      S3Location location, SdkHttpClient http, S3Client client, Duration start, Sizes sizes) {
    this.sizes = sizes;
    this.location = location;
    this.http = http;
    this.client = client;
    this.start = start;
  }

  /**
   * Opens a place. Sends no request yet. The SDK uses its default credentials chain.
   *
   * @throws IllegalArgumentException if no region is given or found
   */
  public static S3Place open(S3Location location) {
    return open(location, Patience.START, Sizes.STANDARD);
  }

  /**
   * Opens a place.
   *
   * @param start the base timeout of a request, to which its transfer time is added
   */
  static S3Place open(S3Location location, Duration start, Sizes sizes) {
    SdkHttpClient http = S3Clients.http(start.dividedBy(3));
    try {
      return new S3Place(location, http, S3Clients.open(location, http, start), start, sizes);
    } catch (IllegalArgumentException e) {
      http.close();
      throw e;
    }
  }

  @Override
  public List<PublishedSnapshot> list() throws IOException {
    List<PublishedSnapshot> found = new ArrayList<>();
    Set<String> pages = new HashSet<>();
    @Nullable String next = null;
    do {
      ListObjectsV2Response page = page(PublishedSnapshot.NAME_START, next);
      for (S3Object object : page.contents()) {
        String name = object.key().substring(location.prefix().length());
        PublishedSnapshot.parse(name).ifPresent(found::add);
      }
      next = nextToken(page);
      if (next != null && !pages.add(next)) {
        throw new IOException(location + " keeps returning the same page of its listing");
      }
    } while (next != null);
    found.sort(PublishedSnapshot.NEWEST_FIRST);
    return found;
  }

  private ListObjectsV2Response page(String start, @Nullable String from) throws IOException {
    ListObjectsV2Response page;
    try {
      page =
          client.listObjectsV2(list ->
              list.bucket(location.bucket())
                  .prefix(location.prefix() + start)
                  .continuationToken(from));
    } catch (SdkException e) {
      throw S3Failure.of(location.toString(), e);
    }
    // The SDK turns an empty body, or any other XML document, into an empty listing.
    boolean isListing = page.isTruncated() != null || page.name() != null || page.hasContents();
    if (nextToken(page) == null && (!isListing || Boolean.TRUE.equals(page.isTruncated()))) {
      throw new IOException(
          location
              + " returned an incomplete listing: check that the endpoint supports ListObjectsV2");
    }
    return page;
  }

  /** Some stores send a token, which may be empty, with the last page too. */
  private static @Nullable String nextToken(ListObjectsV2Response page) {
    String token = page.nextContinuationToken();
    return token == null || token.isEmpty() || Boolean.FALSE.equals(page.isTruncated())
        ? null
        : token;
  }

  @Override
  public Optional<PublishedSnapshot> latest() throws IOException {
    try (InputStream pointer = get(Pointer.NAME)) {
      return Optional.of(Pointer.read(pointer));
    } catch (NoSuchFileException none) {
      return Optional.empty();
    }
  }

  @Override
  public InputStream read(PublishedSnapshot snapshot) throws IOException {
    return get(snapshot.name());
  }

  @Override
  public void publish(PublishedSnapshot snapshot, Path file) throws IOException {
    long bytes = Files.size(file);
    if (bytes > sizes.singleBytes()) {
      try (FileChannel in = FileChannel.open(file)) {
        new MultipartUpload(location, client, start, snapshot).send(in, sizes.partBytes(bytes));
      }
      return;
    }
    String checksum;
    try (InputStream in = Files.newInputStream(file)) {
      checksum = location.checksum().of(in);
    }
    put(snapshot.name(), checksum, RequestBody.fromFile(file), bytes);
  }

  @Override
  public void point(PublishedSnapshot snapshot) throws IOException {
    put(Pointer.NAME, Pointer.write(snapshot));
  }

  @Override
  public Optional<PlaceOwner> owner() throws IOException {
    try (InputStream in = get(PlaceOwner.NAME)) {
      return PlaceOwner.read(in);
    } catch (NoSuchFileException none) {
      return Optional.empty();
    }
  }

  @Override
  public void own(PlaceOwner owner) throws IOException {
    put(PlaceOwner.NAME, owner.bytes());
  }

  private void put(String name, byte[] content) throws IOException {
    String checksum = location.checksum().of(new ByteArrayInputStream(content));
    put(name, checksum, RequestBody.fromBytes(content), content.length);
  }

  @Override
  public Optional<PlaceKinds> kinds() throws IOException {
    try (InputStream in = get(PlaceKinds.NAME)) {
      return PlaceKinds.read(in);
    } catch (NoSuchFileException none) {
      return Optional.empty();
    }
  }

  @Override
  public void recordKinds(PlaceKinds kinds) throws IOException {
    put(PlaceKinds.NAME, kinds.bytes());
  }

  @Override
  public void delete(PublishedSnapshot snapshot) throws IOException {
    String key = location.prefix() + snapshot.name();
    try {
      ask(
          snapshot.name(),
          () -> client.deleteObject(delete -> delete.bucket(location.bucket()).key(key)));
    } catch (NoSuchFileException gone) {
      // Amazon S3 ignores the deletion of a missing object, but other stores return an error.
    }
  }

  /**
   * Does nothing. Only a multipart upload can leave parts, and the next one removes them, so that a
   * publisher of smaller files needs no permission for that.
   */
  @Override
  public void clean() {}

  @Override
  public void close() {
    client.close();
    http.close();
  }

  /**
   * The text form, including the endpoint, because bucket names are unique only within one object
   * store.
   */
  @Override
  public String toString() {
    return location
        .endpoint()
        .map(store -> location + "?endpoint=" + S3Location.normal(store))
        .orElseGet(location::toString);
  }

  private void put(String name, String checksum, RequestBody body, long bytes) throws IOException {
    Duration longest = start.plus(Patience.of(bytes)).minus(Patience.START);
    PutObjectRequest.Builder put =
        PutObjectRequest.builder()
            .bucket(location.bucket())
            .key(location.prefix() + name)
            .overrideConfiguration(timeouts -> timeouts.apiCallTimeout(longest));
    switch (location.checksum()) {
      case SHA256 -> put.checksumSHA256(checksum);
      case MD5 -> put.contentMD5(checksum);
    }
    ask(name, () -> client.putObject(put.build(), body));
  }

  private InputStream get(String name) throws IOException {
    String key = location.prefix() + name;
    ResponseInputStream<GetObjectResponse> object =
        ask(name, () -> client.getObject(get -> get.bucket(location.bucket()).key(key)));
    GetObjectResponse response = object.response();
    if (response.eTag() == null && String.valueOf(response.contentType()).startsWith("text/html")) {
      object.abort();
      throw new IOException(
          location
              + name
              + ": received a web page instead of the object. Check the endpoint and its proxy");
    }
    return new ObjectStream(location + name, object);
  }

  private <T> T ask(String name, Supplier<T> request) throws IOException {
    try {
      return request.get();
    } catch (SdkException e) {
      if (e instanceof S3Exception answer && isAbsent(name, answer)) {
        NoSuchFileException missing = new NoSuchFileException(location + name);
        missing.initCause(e);
        throw missing;
      }
      throw S3Failure.of(location + name, e);
    }
  }

  /**
   * Only NoSuchKey says that an object is absent. Some stores omit that code, but so does a proxy
   * whose store is down, so a listing must confirm any other 404.
   */
  private boolean isAbsent(String name, S3Exception answer) throws IOException {
    if (answer.statusCode() != HttpStatusCode.NOT_FOUND
        || answer instanceof NoSuchBucketException) {
      return false;
    }
    return answer instanceof NoSuchKeyException
        || page(name, null).contents().stream()
            .noneMatch(it -> it.key().equals(location.prefix() + name));
  }

  /**
   * An object that is being downloaded. The SDK checks its checksum at the end, if the store has
   * one.
   */
  static final class ObjectStream extends FilterInputStream {
    private final String name;
    private final ResponseInputStream<GetObjectResponse> object;
    private long bytes;
    private boolean ended;

    ObjectStream(String name, ResponseInputStream<GetObjectResponse> object) {
      super(object);
      this.name = name;
      this.object = object;
    }

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xFF;
    }

    @Override
    public long skip(long count) throws IOException {
      long skipped = super.skip(count);
      bytes += skipped;
      return skipped;
    }

    @Override
    public int read(byte[] into, int offset, int length) throws IOException {
      try {
        return passed(super.read(into, offset, length));
      } catch (SdkException e) {
        throw S3Failure.of(name, e);
      }
    }

    /** Not every HTTP client reports a broken download, which would pass for a damaged object. */
    private int passed(int read) throws IOException {
      bytes += Math.max(0, read);
      Long length = object.response().contentLength();
      if (read < 0 && length != null && bytes < length) {
        throw new IOException(
            name + ": the download ended after " + bytes + " of " + length + " bytes");
      }
      ended |= read < 0;
      return read;
    }

    /** Aborts the download without reading the remaining bytes. */
    @Override
    public void close() throws IOException {
      if (ended) {
        super.close();
      } else {
        object.abort();
      }
    }
  }

  /** Creates AWS SDK clients. */
  static final class S3Clients {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);

    /** Stores without regions accept any region. */
    private static final Region NO_REGION = Region.US_EAST_1;

    private S3Clients() {}

    /**
     * Creates the client for a place.
     *
     * @param http closed by the caller
     * @param start the base timeout of a request, to which its transfer time is added
     * @throws IllegalArgumentException if no region is given or found
     */
    static S3Client open(S3Location location, SdkHttpClient http, Duration start) {
      S3ClientBuilder builder =
          S3Client.builder()
              .httpClient(http)
              .overrideConfiguration(timeouts -> timeouts.apiCallTimeout(start))
              .forcePathStyle(location.pathStyle());
      if (location.checksum() == Checksum.MD5) {
        // Otherwise the SDK adds its own checksums, in headers or trailers.
        builder
            .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
            .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
            .serviceConfiguration(whole -> whole.chunkedEncodingEnabled(false));
      }
      location.endpoint().ifPresent(own -> builder.endpointOverride(own).region(regionOfOwn()));
      location.region().ifPresent(region -> builder.region(Region.of(region)));
      try {
        return builder.build();
      } catch (SdkClientException e) {
        throw new IllegalArgumentException(
            "no region is given: add region=NAME to " + location + ", or set AWS_REGION", e);
      }
    }

    /**
     * Resolves the region as the SDK does, but skips Amazon's instance metadata service, which does
     * not apply to other object stores.
     */
    private static Region regionOfOwn() {
      try {
        return new AwsRegionProviderChain(
                new SystemSettingsRegionProvider(), new AwsProfileRegionProvider())
            .getRegion();
      } catch (SdkClientException none) {
        return NO_REGION;
      }
    }

    /**
     * Creates an HTTP client from an implementation on the class path.
     *
     * @throws IllegalStateException if there is none
     */
    static SdkHttpClient http(Duration socketTimeout) {
      AttributeMap timeouts =
          AttributeMap.builder()
              .put(SdkHttpConfigurationOption.CONNECTION_TIMEOUT, CONNECT_TIMEOUT)
              .put(SdkHttpConfigurationOption.READ_TIMEOUT, socketTimeout)
              .build();
      ClassLoader sdk = SdkHttpService.class.getClassLoader();
      return best(ServiceLoader.load(SdkHttpService.class, sdk).stream()
              .map(ServiceLoader.Provider::get))
          .createHttpClientBuilder()
          .buildWithDefaults(timeouts);
    }

    /**
     * Chooses an HTTP client. The JDK's is the last choice, because it loses the error message when
     * a store rejects an upload.
     */
    static SdkHttpService best(Stream<SdkHttpService> found) {
      return found
          .min(Comparator.comparing(one -> one.getClass().getName().contains(".urlconnection.")))
          .orElseThrow(() ->
              new IllegalStateException(
                  "s3:// needs an HTTP client of the AWS SDK on the class path, for"
                      + " example software.amazon.awssdk:apache5-client"));
    }
  }

  /** Turns exceptions of the SDK into failures of a place. */
  static final class S3Failure {
    private static final String NO_CREDENTIALS = "Unable to load credentials";

    private S3Failure() {}

    /** The failure of a request for {@code object}. */
    static IOException of(String object, SdkException e) {
      String message = String.valueOf(e.getMessage());
      return new IOException(
          object + ": " + (message.startsWith(NO_CREDENTIALS) ? noCredentials(message) : message),
          e);
    }

    /**
     * Shortens the SDK's message, which first lists all places where it looks for credentials and
     * then what was wrong with each.
     */
    private static String noCredentials(String message) {
      int reasons = message.indexOf(") : [");
      return "no credentials were found. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or"
          + " fix the intended credentials provider: "
          + (reasons < 0 ? message : message.substring(reasons + 4));
    }
  }
}
