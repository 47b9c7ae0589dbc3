// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.suggest;

import dev.stele.cli.Aliases;
import dev.stele.cli.CommandRunner;
import dev.stele.cli.Suggester.Suggestion;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.ShellWords;
import dev.stele.client.error.Reason;
import dev.stele.server.api.text.KeyText;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.StringNode;

/** Corrects a command line. It suggests only what Stele's own parser accepts. */
public final class Suggestions {
  private static final Pattern JSON_OR_INPUT =
      Pattern.compile("(?s)-|true|false|null|-?(0|[1-9]\\d*)(\\.\\d+)?|\\s*[{\\[\"].*");
  private static final Pattern CONNECTION =
      Pattern.compile("--(endpoints|context|ca|cert|cert-key|token-file|timeout)=.*");

  private final List<String> arguments;
  private final Function<String[], CommandLine> parsers;
  private final Function<String[], String> reads;
  private final List<Rewrite> rewrites = Rewrite.all();

  /**
   * {@code parsers} returns a parser for the given arguments. {@code reads} runs a command that
   * changes nothing, and returns its result or its error.
   */
  public Suggestions(
      List<String> arguments,
      Function<String[], CommandLine> parsers,
      Function<String[], String> reads) {
    this.reads = reads;
    this.arguments = arguments;
    this.parsers = parsers;
  }

  /** See {@link Suggester#after}. */
  public Optional<Suggestion> after(String reason, String message) {
    CommandLine root = parser(arguments);
    Invocation given =
        Invocation.parse(
            arguments,
            flag ->
                takesValue(root, flag)
                    || rewrites.stream().anyMatch(it -> it.takesValue(flag))
                    // A get may turn into a watch.
                    || takesValue(parser(List.of("watch")), flag));
    Set<String> notes = new LinkedHashSet<>();
    Invocation meant = withLease(rewriteWithKinds(given, notes), notes);
    if (problem(root, arguments).isEmpty() && normal(meant).equals(normal(given))) {
      return forRejection(meant, reason, message);
    }
    if (meant.command().equals("help")) {
      List<String> topic = meant.words().subList(1, meant.words().size());
      return Optional.of(new Suggestion(line(topic) + " --help", String.join(" ", notes)))
          .filter(any -> !given.command().equals("help"));
    }
    Optional<CommandLine> refusing =
        problem(parser(meant.arguments()), meant.arguments())
            .map(ParameterException::getCommandLine);
    Optional<Suggestion> put = refusing.isEmpty() ? forOwnKind(meant) : Optional.empty();
    if (put.isPresent()) {
      return put;
    }
    if (refusing.isEmpty()) {
      return Optional.of(new Suggestion(line(meant.arguments()), String.join(" ", notes)))
          .filter(any -> !meant.words().isEmpty());
    }
    if (arguments.size() == 3
        && arguments.get(0).equals("put")
        && arguments.get(2).matches("(?s)-(--|[^-]).+")) {
      return Optional.of(
          new Suggestion(
              line(List.of("put", arguments.get(1), "--", arguments.get(2))),
              "If that is the value, it needs -- before it."));
    }
    // The command has an equivalent, but some argument has none.
    return refusing
        .filter(command -> command.getParent() != null && !meant.words().equals(given.words()))
        .map(command -> new Suggestion(command.getCommandSpec().qualifiedName() + " --help", ""));
  }

  /** The table knows only the built-in kinds, and takes any other single word for a config. */
  private Invocation rewriteWithKinds(Invocation given, Set<String> notes) {
    Invocation meant = rewrite(given, notes);
    List<String> words = new ArrayList<>(given.words());
    int at = given.command().equals("kv") ? 2 : 1;
    String kind = words.size() > at ? words.get(at) : "";
    if (meant.command().matches("get|list|watch|export|delete|edit|patch|history")
        && (kind.matches("services?")
            || notes.stream().anyMatch(note -> note.endsWith(KeyText.ETCD + kind + ".")))
        && read(meant, "get", "kind/" + kind).has("body")) {
      // kubectl names an object with two words.
      boolean hasName = words.size() > at + 1 && !given.command().equals("watch");
      String name = hasName ? words.remove(at + 1) : "";
      words.set(at, kind + "/" + name);
      notes.clear();
      return rewrite(new Invocation(words, given.flags(), given.program()), notes);
    }
    return meant;
  }

  private Invocation rewrite(Invocation given, Set<String> notes) {
    Invocation now = given;
    for (Rewrite rewrite : rewrites) {
      // A flag may be repeated, so a line applies again while it takes one of those that it found.
      List<String> found = new ArrayList<>(now.flags());
      do {
        now = rewrite.apply(now, notes).orElse(now);
      } while (found.retainAll(now.flags()));
    }
    now.flags()
        .replaceAll(
            flag -> flag.startsWith("--endpoints=") ? flag.replaceAll("https?://", "") : flag);
    return now;
  }

  /** Equal for two spellings of one command. */
  private static List<String> normal(Invocation line) {
    List<String> flags =
        line.flags().stream().map(flag -> flag.replaceFirst("^-o=", "--output=")).sorted().toList();
    return List.of(
        Aliases.expand(
            new Invocation(line.words(), flags, line.program())
                .arguments()
                .toArray(String[]::new)));
  }

  /** For a well-formed command that the store has rejected. */
  private static Optional<Suggestion> forRejection(Invocation line, String reason, String message) {
    List<String> words = line.words();
    if (words.size() < 2
        || !line.command().matches("put|get|list|delete|watch|history|patch|edit|export")) {
      return Optional.empty();
    }
    boolean isPut = line.command().equals("put");
    String key = words.get(1);
    if (reason.equals(Reason.UNKNOWN_KIND.name()) && message.contains("is not known")) {
      if (isPut) {
        return Optional.of(withDeclaration(line));
      }
      words.set(1, KeyText.ETCD + key);
      return Optional.of(
          new Suggestion(
              line(line.arguments()),
              "'stele kind list' shows the kinds, but you may mean etcd's keys."));
    }
    return isPut && message.startsWith("body is not valid JSON")
        ? withQuotes(line)
        : Optional.empty();
  }

  private static Optional<Suggestion> withQuotes(Invocation line) {
    List<String> words = line.words();
    if (words.size() == 3 && !JSON_OR_INPUT.matcher(words.get(2)).matches()) {
      words.set(2, Json.write(StringNode.valueOf(words.get(2))));
      return Optional.of(new Suggestion(line(line.arguments()), "In JSON, a text needs quotes."));
    }
    return Optional.empty();
  }

  /** Asks the store, because the suggestion would otherwise fail in turn. */
  private Optional<Suggestion> forOwnKind(Invocation line) {
    String key =
        line.command().equals("put") && line.words().size() > 1 ? line.words().get(1) : "/";
    String kind = BodyFormat.kindOf(KeyText.stored(key));
    if (kind.startsWith("stele-")
        || BodyFormat.isBuiltIn(kind)
        || line.flags().contains("--etcd")) {
      return Optional.empty();
    }
    JsonNode policy = read(line, "get", "kind/" + kind);
    if (policy.path("reason").asString("").equals(Reason.NOT_FOUND.name())) {
      return Optional.of(withDeclaration(line));
    }
    return policy.at("/body/bodyType").asString("").endsWith("JSON")
        ? withQuotes(line)
        : Optional.empty();
  }

  /** Other tools name a lease by one id. Given its name or its token, this looks up the other. */
  private Invocation withLease(Invocation line, Set<String> notes) {
    List<String> words = line.words();
    Optional<String> flag =
        line.flags().stream()
            .filter(it -> line.command().equals("put") && it.matches("--lease=[^:]+"))
            .findFirst();
    boolean lacksPart =
        words.size() == 3
            && String.join(" ", words).matches("lease (release .+|renew .+|show \\d+)")
            && line.flags().stream().noneMatch(it -> it.startsWith("--token="));
    if (flag.isEmpty() && !lacksPart) {
      return line;
    }
    String id = flag.map(it -> it.substring("--lease=".length())).orElseGet(() -> words.get(2));
    for (JsonNode lease : read(line, "lease", "list", "--limit=10000").path("leases")) {
      String name = lease.path("name").asString("");
      String token = lease.path("token").asString("");
      if (!List.of(name, token).contains(id) && !name.equals("anonymous/" + id)) {
        continue;
      }
      notes.add("The lease's holder is " + lease.path("holder").asString("") + ".");
      if (flag.isPresent()) {
        line.flags().set(line.flags().indexOf(flag.get()), "--lease=" + name + ":" + token);
      } else {
        words.set(2, name);
        line.flags().addAll(words.get(1).equals("show") ? List.of() : List.of("--token=" + token));
      }
      return line;
    }
    notes.clear();
    notes.add("This needs the lease's name and its token.");
    return new Invocation(onSameCluster(line, "lease", "list"), List.of(), List.of());
  }

  private JsonNode read(Invocation line, String... words) {
    List<String> command = onSameCluster(line, words);
    command.add("--output=json");
    try {
      return Json.read(reads.apply(command.toArray(String[]::new)));
    } catch (JacksonException withWarnings) {
      return Json.object();
    }
  }

  private static List<String> onSameCluster(Invocation line, String... words) {
    return new Invocation(
            List.of(words),
            line.flags().stream().filter(CONNECTION.asMatchPredicate()).toList(),
            List.of())
        .arguments();
  }

  private static Suggestion withDeclaration(Invocation put) {
    String key = put.words().get(1);
    boolean isJson =
        put.arguments().stream().skip(2).anyMatch(word -> word.matches("(?s)--json|\\{\\s*\".*"));
    List<String> declare =
        onSameCluster(
            put, "kind", "set", BodyFormat.kindOf(key), "--type", isJson ? "json" : "bytes");
    return new Suggestion(
        line(declare) + " && " + line(put.arguments()),
        "A key is KIND/NAME. config/" + key + " and etcd:" + key + " need no new kind.");
  }

  private static String line(List<String> words) {
    return "stele " + ShellWords.join(words);
  }

  private CommandLine parser(List<String> words) {
    return parsers.apply(words.toArray(String[]::new));
  }

  private static Optional<ParameterException> problem(CommandLine parser, List<String> words) {
    try {
      CommandRunner.requireMeantHelp(
          parser.parseArgs(Aliases.expand(words.toArray(String[]::new))));
      return Optional.empty();
    } catch (ParameterException invalid) {
      return Optional.of(invalid);
    }
  }

  private static boolean takesValue(CommandLine command, String flag) {
    OptionSpec option = command.getCommandSpec().optionsMap().get(flag);
    return (option != null && option.arity().min() > 0)
        || command.getSubcommands().values().stream().anyMatch(below -> takesValue(below, flag));
  }
}
