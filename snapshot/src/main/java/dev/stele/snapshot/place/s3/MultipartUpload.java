// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place.s3;

import dev.stele.snapshot.place.Patience;
import dev.stele.snapshot.place.PublishedSnapshot;
import dev.stele.snapshot.place.s3.S3Place.S3Failure;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.HttpStatusCode;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ChecksumAlgorithm;
import software.amazon.awssdk.services.s3.model.CompleteMultipartUploadRequest;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.CreateMultipartUploadRequest;
import software.amazon.awssdk.services.s3.model.ListMultipartUploadsResponse;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.UploadPartRequest;

/**
 * Uploads a snapshot that is too large for one request. The store checks the checksum of each part,
 * and the object appears only when all parts have arrived.
 */
final class MultipartUpload {
  /** The limit of S3. */
  static final int MAX_PARTS = 10_000;

  private final S3Location location;
  private final S3Client client;
  private final Duration start;
  private final PublishedSnapshot snapshot;
  private final String key;

  /**
   * When and how a file is split.
   *
   * @param singleBytes the largest file that is uploaded in one request
   * @param minPartBytes S3 requires at least 5 MiB of each part but the last
   */
  record Sizes(long singleBytes, long minPartBytes) {
    /** Whatever fits one request is sent as one, which every object store supports. */
    static final Sizes STANDARD = new Sizes(S3Place.MAX_FILE_BYTES, 64 << 20);

    long partBytes(long fileBytes) {
      return Math.max(minPartBytes, (fileBytes + MAX_PARTS - 1) / MAX_PARTS);
    }
  }

  /**
   * @param start the base timeout of a request, to which its transfer time is added
   */
  MultipartUpload(
      S3Location location, S3Client client, Duration start, PublishedSnapshot snapshot) {
    this.location = location;
    this.client = client;
    this.start = start;
    this.snapshot = snapshot;
    this.key = location.prefix() + snapshot.name();
  }

  /** Uploads {@code file}, or aborts the upload and throws. */
  void send(FileChannel file, long partBytes) throws IOException {
    abortAbandoned();
    try {
      String id = create();
      try {
        sendParts(id, file, partBytes);
      } catch (IOException | RuntimeException e) {
        try {
          abort(key, id);
        } catch (IOException notAborted) {
          // The next upload aborts it, or reports why it cannot.
          e.addSuppressed(notAborted);
        }
        throw e;
      }
    } catch (SdkException e) {
      throw S3Failure.of(location + snapshot.name(), e);
    }
  }

  private void sendParts(String id, FileChannel file, long partBytes) throws IOException {
    long bytes = file.size();
    List<CompletedPart> parts = new ArrayList<>();
    for (long from = 0; from < bytes; from += partBytes) {
      parts.add(part(id, parts.size() + 1, file, from, Math.min(partBytes, bytes - from)));
    }
    complete(id, parts, bytes);
  }

  private String create() throws IOException {
    CreateMultipartUploadRequest.Builder create =
        CreateMultipartUploadRequest.builder().bucket(location.bucket()).key(key);
    if (location.checksum() == Checksum.SHA256) {
      create.checksumAlgorithm(ChecksumAlgorithm.SHA256);
    }
    String id = client.createMultipartUpload(create.build()).uploadId();
    if (id == null) {
      throw unconfirmed("the start");
    }
    return id;
  }

  private CompletedPart part(String id, int number, FileChannel file, long from, long bytes)
      throws IOException {
    String checksum = location.checksum().of(new FilePart(file, from, bytes));
    UploadPartRequest.Builder upload =
        UploadPartRequest.builder()
            .bucket(location.bucket())
            .key(key)
            .uploadId(id)
            .partNumber(number)
            .overrideConfiguration(timeouts -> timeouts.apiCallTimeout(timeout(bytes)));
    CompletedPart.Builder part = CompletedPart.builder().partNumber(number);
    switch (location.checksum()) {
      case SHA256 -> {
        upload.checksumSHA256(checksum);
        part.checksumSHA256(checksum);
      }
      case MD5 -> upload.contentMD5(checksum);
    }
    RequestBody body =
        RequestBody.fromContentProvider(
            () -> new FilePart(file, from, bytes), bytes, "application/octet-stream");
    String tag = client.uploadPart(upload.build(), body).eTag();
    if (tag == null) {
      throw unconfirmed("part " + number);
    }
    return part.eTag(tag).build();
  }

  private void complete(String id, List<CompletedPart> parts, long bytes) throws IOException {
    CompleteMultipartUploadRequest complete =
        CompleteMultipartUploadRequest.builder()
            .bucket(location.bucket())
            .key(key)
            .uploadId(id)
            .multipartUpload(upload -> upload.parts(parts))
            // Joining the parts can take minutes.
            .overrideConfiguration(timeouts -> timeouts.apiCallTimeout(timeout(bytes)))
            .build();
    if (client.completeMultipartUpload(complete).eTag() == null) {
      throw unconfirmed("the completion");
    }
  }

  private Duration timeout(long bytes) {
    return start.plus(Patience.of(bytes)).minus(Patience.START);
  }

  /** The SDK takes an empty response, or any other XML document, for a success. */
  private IOException unconfirmed(String step) {
    return new IOException(
        location
            + snapshot.name()
            + ": the store did not confirm "
            + step
            + " of a multipart upload. Check the endpoint and its proxy");
  }

  /**
   * The parts of an interrupted upload stay, and are billed. No upload starts until they are gone,
   * so retries cannot fill the bucket. Uploads of newer snapshots are left alone: they belong to a
   * publisher that has taken over.
   */
  private void abortAbandoned() throws IOException {
    ListMultipartUploadsResponse open;
    try {
      // One page is enough, because every upload gets here before it can leave another.
      open =
          client.listMultipartUploads(list ->
              list.bucket(location.bucket())
                  .prefix(location.prefix() + PublishedSnapshot.NAME_START));
    } catch (SdkException e) {
      throw failed("list unfinished uploads (s3:ListBucketMultipartUploads)", e);
    }
    if (open.isTruncated() == null && open.bucket() == null && !open.hasUploads()) {
      throw unconfirmed("the listing before the start");
    }
    for (var upload : open.uploads()) {
      if (PublishedSnapshot.parse(upload.key().substring(location.prefix().length()))
          .filter(other -> PublishedSnapshot.NEWEST_FIRST.compare(other, snapshot) >= 0)
          .isPresent()) {
        abort(upload.key(), upload.uploadId());
      }
    }
  }

  private void abort(String object, String id) throws IOException {
    try {
      client.abortMultipartUpload(
          abort -> abort.bucket(location.bucket()).key(object).uploadId(id));
    } catch (SdkException e) {
      boolean hasEnded =
          e instanceof S3Exception answer && answer.statusCode() == HttpStatusCode.NOT_FOUND;
      if (!hasEnded) {
        throw failed("abort the unfinished upload of " + object + " (s3:AbortMultipartUpload)", e);
      }
    }
  }

  private IOException failed(String action, SdkException e) {
    return S3Failure.of(location + snapshot.name() + ": cannot " + action, e);
  }

  /** Reads a part of a file without moving the channel's position, so it needs no closing. */
  private static final class FilePart extends InputStream {
    private final FileChannel file;
    private final long end;
    private long position;

    FilePart(FileChannel file, long from, long bytes) {
      this.file = file;
      this.position = from;
      this.end = from + bytes;
    }

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xFF;
    }

    @Override
    public int read(byte[] into, int offset, int length) throws IOException {
      if (position == end) {
        return -1;
      }
      int wanted = (int) Math.min(length, end - position);
      int read = file.read(ByteBuffer.wrap(into, offset, wanted), position);
      position += Math.max(0, read);
      return read;
    }
  }
}
