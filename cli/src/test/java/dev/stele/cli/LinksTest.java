// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Every link to the manual leads to a page and a heading that exist. */
final class LinksTest {
  private static final Pattern CODE_BLOCK = Pattern.compile("(?s)```.*?```");
  private static final Pattern LINK = Pattern.compile("]\\((?!https?:)([^)\\s]+)\\)");
  private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)$");

  /** How messages, alerts and comments name a page: by its path in the repository. */
  private static final Pattern MENTION = Pattern.compile("docs/[\\w/-]+\\.md(#[\\w-]+)?");

  @Test
  void linksBetweenPagesResolve() throws IOException {
    List<String> broken = new ArrayList<>();
    for (Path page : Manual.pages()) {
      for (String link : links(page)) {
        if (!resolves(target(page, link), link)) {
          broken.add(Manual.ROOT.relativize(page) + ": " + link);
        }
      }
    }
    assertThat(broken).isEmpty();
  }

  @Test
  void pagesNamedInMessagesAlertsAndCommentsExist() throws IOException {
    List<String> broken = new ArrayList<>();
    Set<String> mentioning = new HashSet<>();
    for (Path file : Manual.files()) {
      // This charset decodes any bytes, and the mentions are ASCII.
      String text = Files.readString(file, StandardCharsets.ISO_8859_1);
      for (String link : MENTION.matcher(text).results().map(MatchResult::group).toList()) {
        mentioning.add(file.getFileName().toString());
        if (!resolves(target(Manual.ROOT.resolve("README.md"), link), link)) {
          broken.add(Manual.ROOT.relativize(file) + ": " + link);
        }
      }
    }
    assertThat(mentioning).contains("alerts.yaml", "stele-dashboard.json", "Alarm.java");
    assertThat(broken).isEmpty();
  }

  @Test
  void everyPageIsWithinTwoClicksOfTheReadme() throws IOException {
    Set<Path> reached = new HashSet<>(Set.of(Manual.ROOT.resolve("README.md")));
    for (int click = 0; click < 2; click++) {
      for (Path page : Manual.pages().stream().filter(reached::contains).toList()) {
        links(page).forEach(link -> reached.add(target(page, link)));
      }
    }
    assertThat(Manual.pages())
        .filteredOn(page -> page.startsWith(Manual.ROOT.resolve("docs")))
        .isNotEmpty()
        .filteredOn(page -> !reached.contains(page))
        .isEmpty();
  }

  private static List<String> links(Path page) throws IOException {
    return LINK.matcher(prose(page)).results().map(link -> link.group(1)).toList();
  }

  private static Path target(Path page, String link) {
    String path = link.replaceFirst("#.*", "");
    return path.isEmpty() ? page : page.resolveSibling(path).normalize();
  }

  private static boolean resolves(Path target, String link) throws IOException {
    int hash = link.indexOf('#');
    return Files.exists(target) && (hash < 0 || anchors(target).contains(link.substring(hash + 1)));
  }

  /** The anchors that GitHub generates for a page's headings. */
  private static List<String> anchors(Path page) throws IOException {
    return HEADING
        .matcher(prose(page))
        .results()
        .map(heading -> heading.group(1).toLowerCase(Locale.ROOT))
        .map(heading -> heading.replaceAll("[^a-z0-9 _-]", "").replace(' ', '-'))
        .toList();
  }

  private static String prose(Path page) throws IOException {
    return CODE_BLOCK.matcher(Files.readString(page)).replaceAll("");
  }
}
