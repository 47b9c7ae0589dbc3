// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.io.Resources;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.List;

/** A line of {@code belonging.txt}: the bytes that nodes of 1.2.0 send and expect. */
record RecordedCall(String name, ByteString request, ByteString response) {
  static List<RecordedCall> all() throws IOException {
    return Resources.readLines(Resources.getResource(RecordedCall.class, "belonging.txt"), UTF_8)
        .stream()
        .filter(line -> !line.startsWith("#"))
        .map(line -> line.split(" ", -1))
        .map(parts ->
            new RecordedCall(parts[0], ByteString.fromHex(parts[1]), ByteString.fromHex(parts[2])))
        .toList();
  }
}
