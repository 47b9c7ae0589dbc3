// SPDX-License-Identifier: Apache-2.0
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;

/**
 * Lists the skipped tests in the Maven reports below the working directory, with their reasons.
 *
 * <p>Arguments: the start of the build, since older reports are stale; and optionally the file of
 * allowed skips. With that file, it exits with 1 if any other test was skipped or no test ran.
 */
final class SkippedTests {
  private SkippedTests() {}

  public static void main(String[] arguments) throws Exception {
    List<Path> reports = reportsSince(Instant.parse(arguments[0]));
    Map<String, Integer> skips = new TreeMap<>();
    for (Path report : reports) {
      skipsIn(report).forEach(skip -> skips.merge(skip, 1, Integer::sum));
    }
    boolean strict = arguments.length > 1;
    if (strict) {
      List<String> allowed = Files.readAllLines(Path.of(arguments[1]));
      allowed.removeIf(line -> line.isBlank() || line.startsWith("#"));
      skips.keySet().removeIf(skip -> allowed.stream().anyMatch(skip::startsWith));
    }
    if (reports.isEmpty()) {
      System.out.println("No tests ran.");
    } else {
      int count = skips.values().stream().mapToInt(Integer::intValue).sum();
      System.out.println(
          "Skipped tests" + (strict ? " that " + arguments[1] + " does not list: " : ": ") + count);
      skips.forEach((skip, tests) -> System.out.println("  " + tests + " in " + skip));
    }
    if (strict && (reports.isEmpty() || !skips.isEmpty())) {
      System.exit(1);
    }
  }

  private static List<Path> reportsSince(Instant start) throws Exception {
    List<Path> reports = new ArrayList<>();
    for (Path module : modules()) {
      for (String kind : List.of("surefire", "failsafe")) {
        Path directory = module.resolve("target/" + kind + "-reports");
        if (Files.isDirectory(directory)) {
          try (Stream<Path> files = Files.list(directory)) {
            files
                .filter(file -> file.getFileName().toString().matches("TEST-.*\\.xml"))
                .filter(file -> file.toFile().lastModified() >= start.toEpochMilli())
                .forEach(reports::add);
          }
        }
      }
    }
    return reports;
  }

  private static List<Path> modules() throws Exception {
    List<Path> modules = new ArrayList<>(List.of(Path.of(".")));
    elements(Path.of("pom.xml"), "module").forEach(it -> modules.add(Path.of(it.getTextContent())));
    return modules;
  }

  /** One "CLASS: REASON" for each skipped test. */
  private static List<String> skipsIn(Path report) throws Exception {
    // In a parallel build, another module may still be writing its report.
    String text = Files.readString(report, StandardCharsets.ISO_8859_1);
    if (!text.contains("<skipped") || !text.stripTrailing().endsWith("</testsuite>")) {
      return List.of();
    }
    String type = report.getFileName().toString().replaceFirst("TEST-([a-z0-9]+\\.)*(\\w+).*", "$2");
    return elements(report, "skipped").stream().map(it -> type + ": " + reason(it)).toList();
  }

  /** A script's output can precede its line "skipped: ...". */
  private static String reason(Element skipped) {
    String text =
        skipped.hasAttribute("message") ? skipped.getAttribute("message") : skipped.getTextContent();
    return text.replaceFirst("^\\S+Exception:?", "")
        .replaceFirst("^\\s*Assumption failed:", "")
        .replaceFirst("(?is)^.*?skipped[:,]", "")
        .strip()
        .lines()
        .findFirst()
        .orElse("no reason given");
  }

  private static List<Element> elements(Path file, String name) throws Exception {
    NodeList nodes =
        DocumentBuilderFactory.newInstance()
            .newDocumentBuilder()
            .parse(file.toFile())
            .getElementsByTagName(name);
    List<Element> elements = new ArrayList<>();
    for (int i = 0; i < nodes.getLength(); i++) {
      elements.add((Element) nodes.item(i));
    }
    return elements;
  }
}
