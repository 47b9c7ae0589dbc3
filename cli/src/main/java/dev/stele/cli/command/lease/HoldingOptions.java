// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.lease;

import dev.stele.cli.CliException;
import dev.stele.cli.Require;
import dev.stele.client.LeaseOptions;
import dev.stele.server.api.text.KeyText;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options for holding a lease. */
final class HoldingOptions {
  @Option(
      names = "--ttl",
      paramLabel = "DURATION",
      required = true,
      description =
          "How long the lease lasts without a renewal, 500ms to 24h (15s for 'stele lock').")
  private Duration ttl = Duration.ZERO;

  @Option(
      names = "--holder",
      paramLabel = "NAME",
      description = "The holder's name (default: host, process id and a random number).")
  private @Nullable String holder;

  @Option(
      names = "--wait",
      paramLabel = "DURATION",
      defaultValue = "0s",
      description = "How long to queue for a held lease (default: 0s; 24h for 'stele lock').")
  private Duration wait = Duration.ZERO;

  @Option(
      names = "--metadata",
      paramLabel = "TEXT",
      defaultValue = "",
      description = "Up to 1 KiB of data to store with the lease.")
  private String metadata = "";

  /** For the lease with this name. */
  LeaseOptions options(String name) {
    if (KeyText.isEtcd(name) || name.startsWith(KeyText.STORED_ETCD)) {
      throw CliException.badInput(
              "NAME", "'" + name + "' is an etcd key, but a lease does not exclude etcd's locks")
          .withAdvice(
              "Nothing was changed. To share a lock with etcd's clients, run 'etcdctl lock' against the etcd listener. Otherwise use a name such as jobs/nightly.");
    }
    Require.leaseDuration("--wait", wait);
    if (ttl.compareTo(LeaseOptions.MAX_DURATION) > 0) {
      throw CliException.badInput("--ttl", "must be between 500ms and 24h");
    }
    LeaseOptions options =
        LeaseOptions.ttl(ttl).waitingUpTo(wait).metadata(metadata.getBytes(StandardCharsets.UTF_8));
    return holder == null ? options : options.holder(holder);
  }
}
