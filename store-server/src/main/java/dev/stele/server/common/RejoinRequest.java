// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * An operator's request that a node set its data aside and rejoin. It is a file in the data
 * directory, so it also reaches a node that cannot start. The node answers in the same file, and
 * moves it away with the data. Blocks on disk I/O.
 */
public final class RejoinRequest {

  private static final String ACCEPTED = "accepted\n";
  private static final String REFUSED = "refused: ";

  /** How far the node is. */
  public enum State {
    /** There is no request, or the data has been set aside. */
    NONE,
    WAITING,
    ACCEPTED,
    REFUSED
  }

  private final Path directory;

  public RejoinRequest(Path directory) {
    this.directory = directory;
  }

  public void make() throws IOException {
    write("");
  }

  public void withdraw() throws IOException {
    Marker.REJOIN.delete(directory);
  }

  public State state() throws IOException {
    return read()
        .map(text ->
            text.startsWith(REFUSED)
                ? State.REFUSED
                : text.equals(ACCEPTED) ? State.ACCEPTED : State.WAITING)
        .orElse(State.NONE);
  }

  /** Removes a refused request, and returns the node's reason. */
  public String takeRefusal() throws IOException {
    String text = read().orElse("");
    withdraw();
    return text.replaceFirst(REFUSED, "").strip();
  }

  /** Returns whether there is a request for the node to act on. */
  public boolean accept() throws IOException {
    State state = state();
    if (state == State.WAITING) {
      write(ACCEPTED);
    }
    return state == State.WAITING || state == State.ACCEPTED;
  }

  public void refuse(String why) throws IOException {
    write(REFUSED + why + "\n");
  }

  private Optional<String> read() throws IOException {
    return Marker.REJOIN.read(directory);
  }

  private void write(String text) throws IOException {
    Marker.REJOIN.write(directory, text);
  }
}
