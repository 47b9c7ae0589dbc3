// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.Marker;
import dev.stele.server.lifecycle.Evidence;
import dev.stele.server.lifecycle.Evidence.Own;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Holds this process's {@link Evidence}, and saves what must survive a restart. Any thread. */
public final class OwnEvidence {
  private static final Logger LOG = LoggerFactory.getLogger(OwnEvidence.class);
  private static final Pattern POSITION = Pattern.compile("([0-9]{1,18}) ([0-9]{1,18})");

  private final Path directory;
  private final Supplier<Own> own;
  private final LongSupplier committed;
  private volatile Evidence evidence;

  /** Spares each append a look at the log. It is at most one {@link #refresh} old. */
  private volatile boolean campaigns;

  /** The same for each read. */
  private volatile boolean wasReverted;

  /** Belongs to the thread that calls {@link #save}. */
  private LogPosition saved;

  /**
   * Blocks on the disk.
   *
   * @param committed this node's commit index; takes no lock
   */
  OwnEvidence(Path directory, Supplier<Own> own, LongSupplier committed) throws IOException {
    this.committed = committed;
    this.directory = directory;
    this.own = own;
    Matcher line = POSITION.matcher(Marker.ACKNOWLEDGED.line(directory).orElse(""));
    this.saved =
        line.matches()
            ? new LogPosition(Long.parseLong(line.group(1)), Long.parseLong(line.group(2)))
            : LogPosition.NONE;
    this.evidence = Evidence.initial(saved);
  }

  public Evidence get() {
    return evidence;
  }

  /**
   * @throws IllegalStateException if Ratis has closed its log
   */
  public Own own() {
    return own.get();
  }

  public synchronized void update(UnaryOperator<Evidence> change) {
    evidence = change.apply(evidence);
  }

  /** Call this after new testimony, and periodically. */
  public void refresh() {
    Own now = own();
    campaigns = evidence.mayCampaign(now);
    wasReverted = evidence.isReverted(now);
  }

  /** Whether this node knows that it lacks entries that it has acknowledged. */
  boolean isReverted() {
    Evidence known = evidence;
    try {
      return (wasReverted || known.acknowledged().index() > committed.getAsLong())
          && known.isReverted(own());
    } catch (IllegalStateException closed) {
      // The node cannot tell, and is about to stop.
      return true;
    }
  }

  boolean mayCampaign() {
    return campaigns || evidence.mayCampaign(own());
  }

  /**
   * The peer that remembers may be gone after a restart. One thread; blocks on the disk.
   *
   * @return whether this node lacks entries that it has acknowledged
   */
  public boolean save() {
    Optional<LogPosition> lacked = evidence.lacked(own());
    save(lacked.orElse(LogPosition.NONE));
    return lacked.isPresent();
  }

  private void save(LogPosition lacked) {
    if (lacked.equals(saved)) {
      return;
    }
    saved = lacked;
    try {
      if (lacked.equals(LogPosition.NONE)) {
        Marker.ACKNOWLEDGED.delete(directory);
      } else {
        Marker.ACKNOWLEDGED.write(directory, lacked.term() + " " + lacked.index() + "\n");
      }
    } catch (IOException e) {
      // A node must be able to run on a full disk.
      LOG.warn("cannot update {}: {}", Marker.ACKNOWLEDGED.in(directory), e.toString());
    }
  }
}
