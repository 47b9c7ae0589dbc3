// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.claim;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.UnsignedArgument;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import dev.stele.client.kind.Pool;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele claim pool}. */
@Command(
    name = "pool",
    header = "Create, change or show a pool of claims.",
    description = {
      "Without options, shows the pool's rules. Omitted options keep their values,"
          + " or get their defaults in a new pool. The range can change only while the"
          + " pool has no claims.",
      "'stele delete pool/NAME' deletes an empty pool."
    },
    footer = {
      "  stele claim pool shards --on-loss idle --max-owned-per-owner 8",
      "  stele claim pool vms --on-loss retire",
      "  stele claim pool ports/web --numbers 8000-8999",
      "  stele claim pool nets --subnets 10.0.0.0/16/24",
      "  stele claim pool shards -o json"
    })
public final class ClaimPoolCommand extends StoreCommand {
  /** What happens to a claim whose owner is gone. */
  enum Loss {
    IDLE(Pool.Loss.IDLE),
    RETIRE(Pool.Loss.RETIRE);

    private final Pool.Loss loss;

    Loss(Pool.Loss loss) {
      this.loss = loss;
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @Parameters(paramLabel = "NAME", description = "The pool's name, without pool/.")
  private String name = "";

  @Option(
      names = "--on-loss",
      paramLabel = "WHAT",
      description =
          "What happens to a lost owner's claims: idle, they can be taken again"
              + " (default); retire, they are never reassigned.")
  private @Nullable Loss onLoss;

  @Option(
      names = "--max-owned",
      paramLabel = "N",
      converter = UnsignedArgument.class,
      description = "The maximum number of owned claims; 0 is unlimited (default).")
  private @Nullable Long maxOwned;

  @Option(
      names = "--max-owned-per-owner",
      paramLabel = "N",
      converter = UnsignedArgument.class,
      description = "The maximum number of claims per owner; 0 is unlimited (default).")
  private @Nullable Long maxOwnedPerOwner;

  @ArgGroup private @Nullable RangeOptions range;

  @Override
  protected int run(StoreClient client) throws Exception {
    Optional<Pool.Range> wanted = Optional.ofNullable(range).map(RangeOptions::range);
    FactKey<Pool> key = Keys.pool(name);
    Optional<Fact<Pool>> stored = await(client.facts().get(key)).fact();
    if (onLoss == null && maxOwned == null && maxOwnedPerOwner == null && wanted.isEmpty()) {
      show(
          stored.orElseThrow(() ->
              new CliException(Reason.NOT_FOUND, "pool/" + name + " does not exist", "pool")));
      return ExitCode.OK;
    }
    Pool pool = changed(stored.map(Fact::body).orElseGet(Pool::listed), wanted);
    // Do not overwrite a change that another client made since the rules were read.
    Expect expect =
        stored.<Expect>map(fact -> Expect.revision(fact.modRevision())).orElse(Expect.absent());
    Fact<Pool> written = await(client.facts().put(key, pool, expect));
    return show(
        Json.object().put("revision", written.modRevision()).put("pool", name),
        "revision " + written.modRevision());
  }

  private Pool changed(Pool before, Optional<Pool.Range> wanted) {
    return new Pool(
        onLoss == null ? before.onLoss() : onLoss.loss,
        maxOwned == null ? before.maxOwned() : maxOwned,
        maxOwnedPerOwner == null ? before.maxOwnedPerOwner() : maxOwnedPerOwner,
        wanted.orElse(before.range()));
  }

  private void show(Fact<Pool> fact) {
    Pool pool = fact.body();
    if (isJson()) {
      ObjectNode node = Json.object().put("pool", name).put("onLoss", pool.onLoss().name());
      node.set("maxOwned", Json.unsigned(pool.maxOwned()));
      node.set("maxOwnedPerOwner", Json.unsigned(pool.maxOwnedPerOwner()));
      range(pool.range(), node);
      print(node.put("revision", fact.modRevision()));
      return;
    }
    print("pool/" + Printable.of(name));
    print("  on loss              " + pool.onLoss().name().toLowerCase(Locale.ROOT));
    print("  max owned            " + limit(pool.maxOwned()));
    print("  max owned per owner  " + limit(pool.maxOwnedPerOwner()));
    print("  items                " + Printable.of(text(pool.range())));
    print("  revision             " + fact.modRevision());
  }

  private static void range(Pool.Range range, ObjectNode node) {
    switch (range) {
      case Pool.Numbers numbers -> {
        ObjectNode object = node.putObject("numbers");
        object.set("first", Json.unsigned(numbers.first()));
        object.set("last", Json.unsigned(numbers.last()));
      }
      case Pool.Addresses(String first, String last) ->
          node.putObject("addresses").put("first", first).put("last", last);
      case Pool.Subnets(String network, int prefixLength) ->
          node.putObject("subnets").put("network", network).put("prefixLength", prefixLength);
      case Pool.Listed _ -> {}
    }
  }

  private static String limit(long limit) {
    return limit == 0 ? "all" : Long.toUnsignedString(limit);
  }

  private static String text(Pool.Range range) {
    return switch (range) {
      case Pool.Numbers(long first, long last) ->
          Long.toUnsignedString(first) + " to " + Long.toUnsignedString(last);
      case Pool.Addresses(String first, String last) -> first + " to " + last;
      case Pool.Subnets(String network, int prefixLength) ->
          "networks of /" + prefixLength + " in " + network;
      case Pool.Listed _ -> "listed individually";
    };
  }

  /** Mutually exclusive options that define a pool's items without listing them. */
  static final class RangeOptions {
    private static final Pattern NUMBERS = Pattern.compile("(\\d{1,20})-(\\d{1,20})");
    private static final Pattern ADDRESSES = Pattern.compile("([0-9.]+)-([0-9.]+)");
    private static final Pattern SUBNETS = Pattern.compile("([0-9.]+/\\d{1,2})/(\\d{1,2})");

    @Option(
        names = "--numbers",
        paramLabel = "FIRST-LAST",
        description = "An inclusive range of numbers: 8000-8999.")
    private @Nullable String numbers;

    @Option(
        names = "--addresses",
        paramLabel = "FIRST-LAST",
        description = "An inclusive range of IPv4 addresses: 10.0.0.10-10.0.0.99.")
    private @Nullable String addresses;

    @Option(
        names = "--subnets",
        paramLabel = "NETWORK/BITS",
        description = "The subnets of NETWORK with prefix length BITS: 10.0.0.0/16/24 gives 256.")
    private @Nullable String subnets;

    /** The requested range. The store validates it. */
    Pool.Range range() {
      if (numbers != null) {
        Matcher form = matched("--numbers", NUMBERS, numbers, "8000-8999");
        return new Pool.Numbers(number(form.group(1)), number(form.group(2)));
      }
      if (addresses != null) {
        Matcher form = matched("--addresses", ADDRESSES, addresses, "10.0.0.10-10.0.0.99");
        return new Pool.Addresses(form.group(1), form.group(2));
      }
      if (subnets != null) {
        Matcher form = matched("--subnets", SUBNETS, subnets, "10.0.0.0/16/24");
        return new Pool.Subnets(form.group(1), Integer.parseInt(form.group(2)));
      }
      return new Pool.Listed();
    }

    private static long number(String digits) {
      try {
        return Long.parseUnsignedLong(digits);
      } catch (NumberFormatException tooLarge) {
        throw CliException.badInput("--numbers", digits + " does not fit in 64 bits");
      }
    }

    private static Matcher matched(String option, Pattern pattern, String text, String example) {
      Matcher form = pattern.matcher(text);
      if (!form.matches()) {
        throw CliException.badInput(option, "'" + text + "' is not of the form " + example);
      }
      return form;
    }
  }
}
