// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.client.StoreClient;
import dev.stele.client.TenantInfo;
import dev.stele.client.error.Reason;
import dev.stele.server.core.auth.Tenant;
import dev.stele.server.core.auth.Tenant.Quota;
import dev.stele.server.core.model.FeatureLevels;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele tenant set}. */
@Command(
    name = "set",
    header = "Create a tenant, or change its quotas and etcd prefixes.",
    description = {
      "A tenant owns the facts and leases whose names start with its name, such as desired/acme/web, and the etcd keys below its prefixes. Existing keys are counted.",
      "Options that you omit keep their values. The value 'none' removes a quota, or all prefixes. A SIZE is a number of bytes, with an optional unit KiB, MiB or GiB.",
      "To give callers access, use the rules 'read tenant:acme' and 'write tenant:acme' in a role."
    },
    footer = {
      "  stele tenant set acme --max-facts 1000 --etcd-prefix /acme/",
      "  stele tenant set acme --max-bytes 512MiB --max-writes 200 --max-facts none"
    })
public final class TenantSetCommand extends AccessChangeCommand {
  private static final String NONE = "none";
  private static final Pattern NUMBER = Pattern.compile("(\\d{1,18})B?|(\\d{1,8})([KMG])iB");

  @Parameters(paramLabel = "TENANT", description = "The tenant's name, such as acme.")
  private String tenant = "";

  @Option(
      names = "--etcd-prefix",
      paramLabel = "PREFIX",
      description =
          "A prefix of its etcd keys, ending with a slash. May be repeated; replaces the earlier ones.")
  private List<String> prefixes = List.of();

  @Option(names = "--max-facts", paramLabel = "N", description = "The most facts and etcd keys.")
  private @Nullable String facts;

  @Option(
      names = "--max-bytes",
      paramLabel = "SIZE",
      description = "The total size of their keys and bodies.")
  private @Nullable String bytes;

  @Option(names = "--max-leases", paramLabel = "N", description = "The most leases.")
  private @Nullable String leases;

  @Option(
      names = "--max-writes",
      paramLabel = "N",
      description = "The most write requests per second.")
  private @Nullable String writes;

  @Option(
      names = "--max-written-bytes",
      paramLabel = "SIZE",
      description = "The most bytes written per second.")
  private @Nullable String writtenBytes;

  /** The new lines, by the start of the lines that they replace. */
  private final Map<String, List<String>> changes = new TreeMap<>();

  @Override
  protected void prepare() {
    Optional<String> misnamed = Tenant.nameViolation(tenant);
    if (misnamed.isPresent()) {
      throw CliException.badInput("TENANT", misnamed.get());
    }
    if (!prefixes.isEmpty()) {
      changes.put(
          Tenant.ETCD,
          prefixes.equals(List.of(NONE))
              ? List.of()
              : prefixes.stream().map(TenantSetCommand::prefix).toList());
    }
    limit(Quota.FACTS, facts);
    limit(Quota.BYTES, bytes);
    limit(Quota.LEASES, leases);
    limit(Quota.WRITES, writes);
    limit(Quota.WRITTEN_BYTES, writtenBytes);
  }

  private static String prefix(String given) {
    if (!given.endsWith("/")) {
      throw CliException.badInput("--etcd-prefix", "must end with a slash, but is '" + given + "'");
    }
    return Tenant.ETCD + given;
  }

  private void limit(Quota quota, @Nullable String given) {
    if (given != null) {
      changes.put(
          quota.line(),
          given.equals(NONE) ? List.of() : List.of(quota.line() + number(quota, given)));
    }
  }

  private static long number(Quota quota, String given) {
    boolean isSize = quota == Quota.BYTES || quota == Quota.WRITTEN_BYTES;
    Matcher parts = NUMBER.matcher(given);
    if (!parts.matches() || (!isSize && given.endsWith("B"))) {
      String wanted = isSize ? "a size such as 512MiB" : "a whole number such as 1000";
      throw CliException.badInput(
          "--max-" + quota.word(), "must be " + wanted + ", or none, but is '" + given + "'");
    }
    return parts.group(1) != null
        ? Long.parseLong(parts.group(1))
        : Long.parseLong(parts.group(2)) << (10 * ("KMG".indexOf(parts.group(3)) + 1));
  }

  @Override
  int work(StoreClient client) throws Exception {
    boolean isNew = change(client, this::set);
    TenantInfo now =
        await(client.cluster().tenants()).stream()
            .filter(each -> each.name().equals(tenant))
            .findFirst()
            .orElseThrow(() ->
                new CliException(
                    Reason.NOT_FOUND, "another client has deleted the tenant again", "TENANT"));
    List<String> usage = new ArrayList<>();
    for (Quota quota : Quota.STORED) {
      usage.add(TenantCommands.cell(now, quota) + " " + quota.word());
      if (now.usage().get(quota.word()) > now.limits().getOrDefault(quota.word(), Long.MAX_VALUE)) {
        note(
            "tenant "
                + tenant
                + " is already over its quota of "
                + quota.word()
                + "; nothing is deleted, but it cannot grow");
      }
    }
    return show(
        reported(TenantCommands.json(now)),
        "tenant " + tenant + (isNew ? " created: " : " changed: ") + String.join(", ", usage));
  }

  /** Returns whether the tenant is new. */
  private boolean set(AuthFacts all) {
    if (all.featureLevel() < FeatureLevels.TENANTS) {
      throw levelTooLow("tenants need", FeatureLevels.TENANTS, all.featureLevel());
    }
    boolean isNew = !all.has(Tenant.PATH + tenant);
    List<String> lines = new ArrayList<>(all.lines(Tenant.PATH + tenant));
    changes.forEach((start, replacements) -> {
      lines.removeIf(line -> line.startsWith(start));
      lines.addAll(replacements);
    });
    all.set(Tenant.PATH + tenant, lines);
    return isNew;
  }
}
