// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

/** What is read without picocli is read as picocli reads it. */
final class PlainArgumentsTest {
  private static final Terminal TERMINAL = Terminal.system();

  @Test
  void theUsualFormsNeedNoPicocli() {
    for (String line :
        List.of(
            "--version",
            "get desired/prod/web",
            "get desired/prod/web -o json --endpoints a:1,b:2 --timeout=3s",
            "get desired/prod/web --at 7 --context prod",
            "get blobs/logo --raw --local",
            "list",
            "list desired/ --keys-only --limit 20 --output=json",
            "put desired/prod/web --replicas 3 --if-revision 1",
            "put config/web --file web.json --if-absent",
            "put a/b --json {\"x\":1}")) {
      assertThat(Cli.plain(TERMINAL, line.split(" "))).as(line).isNotNull();
    }
  }

  @Test
  void mistakesAndRareFormsFallBackToPicocli() {
    for (String line :
        List.of(
            "get",
            "get --help",
            "get a/b c/d",
            "get a/b --att 7",
            "get a/b --at 7 --local",
            "get a/b --at-least x",
            "get a/b --timeout 5",
            "get a/b -ojson",
            "get a/b -o yaml",
            "get a/b --raw=false",
            "get a/b --raw --raw",
            "get -- a/b",
            "put a/b",
            "put a/b --json -",
            "put a/b --json 1 --file x",
            "put a/b --json 1 --guard l:1",
            "watch a/")) {
      assertThat(Cli.plain(TERMINAL, line.split(" "))).as(line).isNull();
    }
  }

  @Property
  void bothReadTheSame(@ForAll("lines") List<String> line) {
    String[] args = line.toArray(String[]::new);
    Object plain = Cli.plain(TERMINAL, args);
    if (plain == null) {
      return;
    }
    CommandLine all = CommandRunner.equip(TERMINAL, Cli.selectable(args));
    Object parsed;
    try {
      parsed = all.parseArgs(args).subcommand().commandSpec().userObject();
    } catch (ParameterException refused) {
      throw new AssertionError("picocli refuses " + line, refused);
    }
    assertThat(state(plain)).isEqualTo(state(parsed));
  }

  @Provide
  Arbitrary<List<String>> lines() {
    Arbitrary<String> command = Arbitraries.of("get", "list", "put");
    Arbitrary<String> word =
        Arbitraries.of(
            "a/b",
            "7",
            "x",
            "json",
            "table",
            "5s",
            "h:1",
            "--at",
            "--at=3",
            "--at-least",
            "--at-least=4",
            "--local",
            "--raw",
            "--limit",
            "--limit=2",
            "--keys-only",
            "--json",
            "--json={}",
            "--file",
            "--file=f",
            "--replicas",
            "--replicas=3",
            "--if-revision",
            "--if-revision=1",
            "--if-absent",
            "-o",
            "--output=json",
            "-o=json",
            "--endpoints",
            "--endpoints=h:1",
            "--timeout=3s",
            "--timeout",
            "--help",
            "--",
            "");
    return Combinators.combine(command, word.list().ofMaxSize(5))
        .as((name, words) -> {
          List<String> line = new java.util.ArrayList<>(List.of(name));
          line.addAll(words);
          return line;
        });
  }

  /** The values of all fields, those of options that belong together too. */
  private static Map<String, Object> state(Object command) {
    Map<String, Object> state = new TreeMap<>();
    try {
      for (Class<?> type = command.getClass(); type != Object.class; type = type.getSuperclass()) {
        for (Field field : type.getDeclaredFields()) {
          if (Modifier.isStatic(field.getModifiers()) || field.getType() == Terminal.class) {
            continue;
          }
          field.setAccessible(true);
          Object value = field.get(command);
          boolean own =
              value != null
                  && !value.getClass().isEnum()
                  && value.getClass().getName().startsWith("dev.stele.cli.");
          state.put(
              type.getSimpleName() + "." + field.getName(),
              own
                  ? state(value)
                  : value instanceof byte[] bytes ? Arrays.toString(bytes) : String.valueOf(value));
        }
      }
    } catch (IllegalAccessException e) {
      throw new AssertionError(e);
    }
    return state;
  }
}
