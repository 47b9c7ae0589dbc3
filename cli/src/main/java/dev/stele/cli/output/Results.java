// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Standard output that records why a write failed. A plain {@link PrintStream} reports only that it
 * failed.
 */
public final class Results extends PrintStream {
  private static final int BUFFER_BYTES = 1 << 16;
  private static final Path STANDARD_OUTPUT = Path.of("/dev/stdout");

  /** The file type mask of a file mode, and two of the types. */
  private static final int TYPE = 0170000;

  private static final int PIPE = 0010000;
  private static final int SOCKET = 0140000;

  private final FailureRecorder recorder;
  private final BooleanSupplier hasReader;

  private Results(FailureRecorder recorder, BooleanSupplier hasReader) {
    super(recorder, false, StandardCharsets.UTF_8);
    this.recorder = recorder;
    this.hasReader = hasReader;
  }

  /**
   * Writes to {@code to}.
   *
   * @param hasReader whether another program reads the output, and may exit early
   */
  public static Results to(OutputStream to, BooleanSupplier hasReader) {
    return new Results(new FailureRecorder(to), hasReader);
  }

  /** The standard output of this process. */
  public static Results standard() {
    OutputStream out = new FileOutputStream(FileDescriptor.out);
    return to(new BufferedOutputStream(out, BUFFER_BYTES), Results::isPipe);
  }

  /** Why {@code out} was not written completely; also empty if its reader closed it. */
  public static Optional<String> lost(PrintStream out) {
    if (!out.checkError()
        || !(out instanceof Results results)
        || results.hasReader.getAsBoolean()) {
      return Optional.empty();
    }
    IOException failure = results.recorder.failure;
    return Optional.of(failure == null ? "it is closed" : String.valueOf(failure.getMessage()));
  }

  private static boolean isPipe() {
    try {
      int type = (Integer) Files.getAttribute(STANDARD_OUTPUT, "unix:mode") & TYPE;
      return type == PIPE || type == SOCKET;
    } catch (IOException | UnsupportedOperationException unknown) {
      return false;
    }
  }

  /** Keeps the first failure. */
  private static final class FailureRecorder extends FilterOutputStream {
    private volatile @Nullable IOException failure;

    FailureRecorder(OutputStream to) {
      super(to);
    }

    @Override
    public void write(int octet) throws IOException {
      record(() -> out.write(octet));
    }

    @Override
    public void write(byte[] bytes, int from, int length) throws IOException {
      record(() -> out.write(bytes, from, length));
    }

    @Override
    public void flush() throws IOException {
      record(out::flush);
    }

    private void record(Write write) throws IOException {
      try {
        write.run();
      } catch (IOException e) {
        if (failure == null) {
          failure = e;
        }
        throw e;
      }
    }
  }

  private interface Write {
    void run() throws IOException;
  }
}
