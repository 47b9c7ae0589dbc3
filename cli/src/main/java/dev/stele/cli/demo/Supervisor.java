// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import java.io.Closeable;
import java.io.IOException;

/** Stalls the demo's controllers, and deletes the demo's directory when it is closed. */
interface Supervisor extends Closeable {
  /** Adds a process that must exit before the directory is deleted. */
  void mind(long pid) throws IOException;

  /** The endpoints that a controller must use in place of the nodes' own. */
  String endpointsFor(String controller, String nodes) throws IOException;

  /** Keeps a controller from renewing its lease. */
  void stop(String controller, long pid) throws IOException;

  /** Ends the fault of {@link #stop}. */
  void wake(String controller, long pid) throws IOException;

  /** What {@link #stop} does, to follow "The controller is". */
  String fault();
}
