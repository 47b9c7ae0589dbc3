// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.snapshot.SampleSnapshots;
import dev.stele.snapshot.place.PublishedSnapshot;
import dev.stele.snapshot.place.SnapshotPlace;
import dev.stele.snapshot.place.s3.S3Place.S3Clients;
import dev.stele.snapshot.place.s3.ScriptedStore.Answer;
import dev.stele.snapshot.place.s3.ScriptedStore.Request;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Locale;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.core.ResponseInputStream;
import software.amazon.awssdk.http.SdkHttpService;
import software.amazon.awssdk.http.apache5.Apache5SdkHttpService;
import software.amazon.awssdk.http.urlconnection.UrlConnectionSdkHttpService;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;

/** The behavior of object stores other than Amazon's, and the SDK's configuration for them. */
@Timeout(60)
@Tag("integration")
final class OtherStoresTest {
  private static final PublishedSnapshot SNAPSHOT = PublishedSnapshot.of(SampleSnapshots.header(7));

  @TempDir private Path temporary;

  private SdkSettings settings;

  @BeforeEach
  void isolate() {
    settings = new SdkSettings();
  }

  @AfterEach
  void restore() {
    settings.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"NoSuchKey", "NotFound", ""})
  void notFoundMeansAlreadyDeletedOrAbsent(String code) throws IOException {
    Answer gone = code.isEmpty() ? new Answer(404, "") : Answer.error(404, code);
    try (ScriptedStore store =
            new ScriptedStore(request -> isListing(request) ? listing("") : gone);
        SnapshotPlace place = store.open("")) {
      assertThatCode(() -> place.delete(SNAPSHOT)).doesNotThrowAnyException();
      assertThat(place.latest()).isEmpty();
    }
  }

  @Test
  void missingBucketIsStillReported() throws IOException {
    try (ScriptedStore store = new ScriptedStore(request -> Answer.error(404, "NoSuchBucket"));
        SnapshotPlace place = store.open("")) {
      assertThatThrownBy(() -> place.delete(SNAPSHOT)).hasMessageContaining("NoSuchBucket");
      assertThatThrownBy(place::latest).hasMessageContaining("NoSuchBucket");
    }
  }

  @Test
  void configuredRegionAppliesUnlessTheLocationNamesOne() throws IOException {
    assertThat(signedRegion("")).isEqualTo("us-east-1");
    settings.set("aws.region", "eu-north-7");
    assertThat(signedRegion("")).isEqualTo("eu-north-7");
    assertThat(signedRegion("&region=garage")).isEqualTo("garage");
  }

  private static String signedRegion(String parameters) throws IOException {
    try (ScriptedStore store = new ScriptedStore(request -> Answer.DONE);
        SnapshotPlace place = store.open(parameters)) {
      place.delete(SNAPSHOT);
      // Credential=KEY/DATE/REGION/s3/aws4_request
      return store.requests().get(0).headers().getFirst("Authorization").split("/", -1)[2];
    }
  }

  @Test
  void md5OptionUploadsAPlainBodyWithoutSha256() throws IOException {
    Path file = Files.write(temporary.resolve("sample"), new byte[100_000]);
    try (ScriptedStore store = new ScriptedStore(OtherStoresTest::withMd5Alone);
        SnapshotPlace place = store.open("&checksum=md5");
        SnapshotPlace usual = store.open("")) {
      place.publish(SNAPSHOT, file);
      assertThat(store.requests().get(0).body())
          .isEqualTo(Files.readString(file, StandardCharsets.ISO_8859_1));
      assertThatThrownBy(() -> usual.publish(SNAPSHOT, file))
          .hasMessageContaining("NotImplemented");
    }
  }

  static Answer withMd5Alone(Request request) {
    boolean unknown =
        request.headers().keySet().stream()
            .map(name -> name.toLowerCase(Locale.ROOT))
            .anyMatch(name -> name.matches("x-amz-(checksum|sdk-checksum|trailer).*"));
    if (unknown) {
      return Answer.error(501, "NotImplemented");
    }
    try {
      String right =
          Checksum.MD5.of(
              new ByteArrayInputStream(request.body().getBytes(StandardCharsets.ISO_8859_1)));
      return right.equals(request.headers().getFirst("Content-MD5"))
          ? Answer.DONE
          : Answer.error(400, "BadDigest");
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void aBucketMayHoldAnyNumberOfSnapshots() throws IOException {
    int pages = 105;
    try (ScriptedStore store = new ScriptedStore(request -> page(request, pages));
        SnapshotPlace place = store.open("")) {
      assertThat(place.list()).hasSize(pages * 1_000);
    }
  }

  /** The token is the number of the page. */
  private static Answer page(Request request, int pages) {
    String[] token = request.target().split("continuation-token=", 2);
    int page = token.length < 2 ? 0 : Integer.parseInt(token[1].split("&", 2)[0]);
    StringBuilder xml = new StringBuilder("<ListBucketResult>");
    for (int i = 0; i < 1_000; i++) {
      String name = new PublishedSnapshot(0, page * 1_000L + i, Instant.EPOCH).name();
      xml.append("<Contents><Key>prod/").append(name).append("</Key></Contents>");
    }
    if (page + 1 < pages) {
      xml.append("<NextContinuationToken>" + (page + 1) + "</NextContinuationToken>");
    }
    return new Answer(200, xml.append("</ListBucketResult>").toString());
  }

  @Test
  void listFailsOnARepeatedContinuationToken() throws IOException {
    String same =
        "<ListBucketResult><NextContinuationToken>1</NextContinuationToken></ListBucketResult>";
    try (ScriptedStore store = new ScriptedStore(request -> new Answer(200, same));
        SnapshotPlace place = store.open("")) {
      assertThatThrownBy(place::list).hasMessageContaining("keeps returning the same page");
    }
  }

  @Test
  void missingCredentialsErrorCoversEachSource() throws IOException {
    settings.withoutKey().set("aws.webIdentityTokenFile", "/nonexistent/token");
    settings.set("aws.roleArn", "arn:aws:iam::1:role/backups").set("aws.region", "eu-1");
    try (ScriptedStore store = new ScriptedStore(request -> Answer.DONE);
        SnapshotPlace place = store.open("")) {
      assertThatThrownBy(place::list)
          .hasMessageContaining("no credentials were found")
          .hasMessageContaining("AWS_ACCESS_KEY_ID")
          // This module has no use for it; the command brings it along.
          .hasMessageContaining("'sts' service module must be on the class path");
    }
  }

  @Test
  void prefersApacheHttpClientOverUrlConnection() {
    SdkHttpService deaf = new UrlConnectionSdkHttpService();
    SdkHttpService hears = new Apache5SdkHttpService();
    assertThat(S3Clients.best(Stream.of(deaf, hears))).isSameAs(hears);
    assertThat(S3Clients.best(Stream.of(deaf))).isSameAs(deaf);
    assertThatThrownBy(() -> S3Clients.best(Stream.of()))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("apache5-client");
  }

  private static boolean isListing(Request request) {
    return request.target().contains("list-type");
  }

  private static Answer listing(String content) {
    return new Answer(
        200,
        "<ListBucketResult><IsTruncated>false</IsTruncated>" + content + "</ListBucketResult>");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void notFoundFromAProxyDoesNotMeanAbsent(boolean recovers) throws IOException {
    Answer listed = listing("<Contents><Key>prod/latest</Key></Contents>");
    try (ScriptedStore store =
            new ScriptedStore(request ->
                recovers && isListing(request) ? listed : new Answer(404, "no backend"));
        SnapshotPlace place = store.open("")) {
      assertThatThrownBy(place::latest).isExactlyInstanceOf(IOException.class);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "404, ''",
    "200, ''",
    "200, <html><body>maintenance</body></html>",
    "200, <ListBucketResult><Contents>",
    "200, <Error><Code>InternalError</Code></Error>",
    "200, <ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"
  })
  void onlyACompleteListingIsAnAnswer(int status, String body) throws IOException {
    try (ScriptedStore store = new ScriptedStore(request -> new Answer(status, body));
        SnapshotPlace place = store.open("")) {
      assertThatThrownBy(place::list).isExactlyInstanceOf(IOException.class);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "more"})
  void theTokenOfTheLastPageIsIgnored(String token) throws IOException {
    Answer last = listing("<NextContinuationToken>" + token + "</NextContinuationToken>");
    try (ScriptedStore store = new ScriptedStore(request -> last);
        SnapshotPlace place = store.open("")) {
      assertThat(place.list()).isEmpty();
    }
  }

  @Test
  void aWebPageIsNotAnObject() throws IOException {
    try (ScriptedStore store =
            new ScriptedStore(request -> new Answer(200, "<html>maintenance</html>"));
        SnapshotPlace place = store.open("")) {
      assertThatThrownBy(() -> place.read(SNAPSHOT)).hasMessageContaining("a web page");
    }
  }

  @Test
  void aBrokenDownloadIsNotAShortObject() throws IOException {
    GetObjectResponse response = GetObjectResponse.builder().contentLength(9L).build();
    try (InputStream in =
        new S3Place.ObjectStream(
            "latest", new ResponseInputStream<>(response, InputStream.nullInputStream()))) {
      assertThatThrownBy(in::read).hasMessageContaining("after 0 of 9 bytes");
    }
  }
}
