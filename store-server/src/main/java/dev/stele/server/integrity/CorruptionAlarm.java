// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.integrity;

import dev.stele.server.common.Marker;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import java.io.IOException;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports what the integrity checks find. The lifecycle handles a corrupt node. A dispute is the
 * cluster's condition: {@link Alarm#DISPUTED} survives a restart, and clears when a majority agrees
 * with this node again. Any thread; may block on disk I/O.
 */
final class CorruptionAlarm {
  private static final Logger LOG = LoggerFactory.getLogger(CorruptionAlarm.class);

  private final Lifecycle lifecycle;
  private final Alarms alarms;
  private final Path directory;

  CorruptionAlarm(Lifecycle lifecycle, Alarms alarms, Path directory) {
    this.lifecycle = lifecycle;
    this.alarms = alarms;
    this.directory = directory;
  }

  boolean isCorrupt() {
    return lifecycle.state().damage().isPresent();
  }

  /** The state or the files of this node are wrong. */
  void corrupt(String why) {
    lifecycle.report(new Event.DamageFound(Damage.corrupt(why)));
    // The file stays until the lifecycle has saved CORRUPT, or a crash would leave neither.
    alarms.clear(Alarm.DISPUTED);
  }

  /** The nodes' states differ, and it is unknown whose is right. */
  synchronized void disputed(String why) {
    boolean isNew = !alarms.isRaised(Alarm.DISPUTED);
    alarms.raise(Alarm.DISPUTED, why);
    try {
      if (isNew) {
        Marker.DISPUTED.write(directory, why + "\n");
      }
    } catch (IOException e) {
      LOG.atError()
          .addKeyValue("alarm", Alarm.DISPUTED)
          .setCause(e)
          .log("cannot save alarm {} to disk", Alarm.DISPUTED);
    }
  }

  /** There is no dispute, or it is over. */
  synchronized void resolved() {
    if (!alarms.isRaised(Alarm.DISPUTED)) {
      return;
    }
    try {
      Marker.DISPUTED.delete(directory);
      alarms.clear(Alarm.DISPUTED);
    } catch (IOException e) {
      LOG.atError()
          .addKeyValue("alarm", Alarm.DISPUTED)
          .setCause(e)
          .log("cannot delete the file of alarm {}", Alarm.DISPUTED);
    }
  }
}
