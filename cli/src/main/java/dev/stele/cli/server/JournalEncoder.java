// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LevelToSyslogSeverity;
import ch.qos.logback.core.encoder.Encoder;
import ch.qos.logback.core.encoder.EncoderBase;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Starts each line of an event with {@code <N>}, which journald takes as the line's priority. */
final class JournalEncoder extends EncoderBase<ILoggingEvent> {
  private final Encoder<ILoggingEvent> lines;

  JournalEncoder(Encoder<ILoggingEvent> lines) {
    this.lines = lines;
  }

  /**
   * Whether standard error is the journal. The variable alone does not prove it, because children
   * with redirected output inherit it.
   *
   * @param stream the value of {@code JOURNAL_STREAM}: device and inode
   */
  static boolean isStandardError(@Nullable String stream) {
    if (stream == null) {
      return false;
    }
    try {
      Map<String, Object> own = Files.readAttributes(Path.of("/proc/self/fd/2"), "unix:dev,ino");
      return stream.equals(own.get("dev") + ":" + own.get("ino"));
    } catch (IOException | UnsupportedOperationException notLinux) {
      return false;
    }
  }

  @Override
  public byte[] encode(ILoggingEvent event) {
    String priority = "<" + LevelToSyslogSeverity.convert(event) + ">";
    return new String(lines.encode(event), StandardCharsets.UTF_8)
        .lines()
        .map(line -> priority + line + "\n")
        .collect(Collectors.joining())
        .getBytes(StandardCharsets.UTF_8);
  }

  @Override
  public byte[] headerBytes() {
    return new byte[0];
  }

  @Override
  public byte[] footerBytes() {
    return new byte[0];
  }
}
