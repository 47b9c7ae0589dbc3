// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.snapshot.SnapshotReader;
import dev.stele.tls.internal.PlatformFiles;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class SnapshotPlacesTest {
  @TempDir private Path temporary;

  @Test
  void opensDirectoryOrBucketByLocationSyntax() {
    try (SnapshotPlace path = SnapshotPlaces.open(temporary.toString());
        SnapshotPlace file = SnapshotPlaces.open(temporary.toUri().toString());
        SnapshotPlace bucket =
            SnapshotPlaces.open(
                "s3://backups/prod/?endpoint=https%3A%2F%2Fminio:9000&region=eu-1");
        SnapshotPlace amazons = SnapshotPlaces.open("s3://backups/prod/?region=eu-1")) {
      assertThat(path).isInstanceOf(DirectoryPlace.class).hasToString(temporary.toString());
      assertThat(file).isInstanceOf(DirectoryPlace.class).hasToString(temporary.toString());
      assertThat(bucket).hasToString("s3://backups/prod/?endpoint=https://minio:9000");
      assertThat(amazons).hasToString("s3://backups/prod/");
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "''                                     | empty",
        "ftp://host/x                           | 'ftp:'",
        "file:relative                          | absolute",
        "s3:bucket                              | s3://bucket/prefix",
        "s3://                                  | valid bucket name",
        "s3://a                                 | 'a'",
        "s3://bad bucket/x                      | 'bad bucket'",
        "s3://key:secret@bucket/x               | credentials",
        "s3://bucket?endpoint=minio:9000        | 'minio:9000'",
        "s3://bucket?endpoint=                  | endpoint",
        "s3://bucket?endpoint=http://a b        | 'http://a b'",
        "s3://bucket?region=EU west             | 'EU west'",
        "s3://bucket?regoin=eu                  | 'regoin'",
        "s3://bucket?region=a&region=b          | region is given twice",
        "s3://bucket?path-style=yes             | 'yes'",
        "s3://bucket?checksum=crc32             | 'crc32'"
      })
  void errorExplainsAnInvalidLocation(String location, String named) {
    assertThatThrownBy(() -> SnapshotPlaces.open(location))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(named)
        .hasMessageNotContaining("secret");
  }

  /** Publishers find each other by it: two stores may have buckets of the same name. */
  @ParameterizedTest
  @CsvSource({
    "http://minio-a:9000, http://MINIO-A:9000/, true",
    "http://minio-a,      http://minio-a:80,    true",
    "http://minio-a:9000, http://minio-b:9000,  false",
    "http://minio-a:9000, http://minio-a:9001,  false"
  })
  void bucketIdentityIncludesItsObjectStore(String one, String other, boolean same) {
    try (SnapshotPlace first = SnapshotPlaces.open("s3://backups?endpoint=" + one);
        SnapshotPlace second = SnapshotPlaces.open("s3://backups?endpoint=" + other)) {
      assertThat(first.toString().equals(second.toString())).isEqualTo(same);
    }
  }

  @Test
  void prefixLengthIsLimited() {
    String longest = "p".repeat(900);
    try (SnapshotPlace place = SnapshotPlaces.open("s3://bucket/" + longest + "?region=eu")) {
      assertThat(place.toString()).endsWith(longest + "/");
    }
    assertThatThrownBy(() -> SnapshotPlaces.open("s3://bucket/" + longest + "p?region=eu"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("900");
  }

  @Test
  void withoutTheSdkBucketsAreRejectedAndFoldersWork() throws Exception {
    URL classes = SnapshotReader.class.getProtectionDomain().getCodeSource().getLocation();
    URL shared = PlatformFiles.class.getProtectionDomain().getCodeSource().getLocation();
    try (URLClassLoader bare =
        new URLClassLoader(new URL[] {classes, shared}, ClassLoader.getPlatformClassLoader())) {
      var open = bare.loadClass(SnapshotPlaces.class.getName()).getMethod("open", String.class);
      assertThat(open.invoke(null, temporary.toString())).hasToString(temporary.toString());
      assertThatThrownBy(() -> open.invoke(null, "s3://bucket/prefix"))
          .isInstanceOf(InvocationTargetException.class)
          .cause()
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContaining("software.amazon.awssdk:s3");
    }
  }
}
