// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.encoder.Encoder;
import ch.qos.logback.core.encoder.EncoderBase;
import dev.stele.cli.output.Secrets;
import java.nio.charset.StandardCharsets;

/** Removes secrets from each event of the log, including those of libraries. */
final class RedactingEncoder extends EncoderBase<ILoggingEvent> {
  private final Encoder<ILoggingEvent> plain;

  RedactingEncoder(Encoder<ILoggingEvent> plain) {
    this.plain = plain;
  }

  @Override
  public byte[] encode(ILoggingEvent event) {
    return Secrets.redact(new String(plain.encode(event), StandardCharsets.UTF_8))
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
