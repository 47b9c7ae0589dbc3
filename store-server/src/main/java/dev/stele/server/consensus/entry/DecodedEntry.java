// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import dev.stele.server.core.command.Command;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.port.TraceContext;
import java.util.List;
import java.util.Map;

/**
 * The content of a log entry.
 *
 * @param traces by the index of the command; they never affect the state
 */
public record DecodedEntry(Stamp stamp, List<Command> commands, Map<Integer, TraceContext> traces) {
  public DecodedEntry {
    commands = List.copyOf(commands);
  }

  /** An entry without traced commands. */
  public DecodedEntry(Stamp stamp, List<Command> commands) {
    this(stamp, commands, Map.of());
  }
}
