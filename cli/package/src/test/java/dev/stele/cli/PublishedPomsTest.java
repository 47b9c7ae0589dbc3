// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.xpath.XPath;
import javax.xml.xpath.XPathConstants;
import javax.xml.xpath.XPathExpressionException;
import javax.xml.xpath.XPathFactory;
import org.junit.jupiter.api.Test;
import org.w3c.dom.Document;
import org.w3c.dom.NodeList;

/** What Maven Central asks of a pom, and what users expect of a bill of materials. */
final class PublishedPomsTest {
  private static final Path ROOT = Path.of("../..");

  private final XPath paths = XPathFactory.newInstance().newXPath();

  private static Document pom(String folder) throws Exception {
    return DocumentBuilderFactory.newInstance()
        .newDocumentBuilder()
        .parse(ROOT.resolve(folder).resolve("pom.xml").toFile());
  }

  private List<String> texts(Document pom, String path) throws XPathExpressionException {
    NodeList nodes = (NodeList) paths.evaluate(path, pom, XPathConstants.NODESET);
    List<String> texts = new ArrayList<>();
    for (int i = 0; i < nodes.getLength(); i++) {
      texts.add(nodes.item(i).getTextContent());
    }
    return texts;
  }

  @Test
  void theBillOfMaterialsHasOurModulesAndNothingElse() throws Exception {
    Document bom = pom("store-client/bom");
    List<String> published = new ArrayList<>();
    for (String module : texts(pom(""), "/project/modules/module")) {
      Document pom = pom(module);
      boolean kept = texts(pom, "//maven.deploy.skip").contains("true");
      if (!kept && !texts(pom, "/project/packaging").contains("pom")) {
        published.addAll(texts(pom, "/project/artifactId"));
      }
    }
    assertThat(published).contains("stele-client", "stele-testing");
    assertThat(texts(bom, "//dependency/artifactId"))
        .containsExactlyInAnyOrderElementsOf(published);
    assertThat(texts(bom, "//dependency/groupId")).containsOnly("dev.stele");
    assertThat(texts(bom, "/project/parent")).isEmpty();
    assertThat(texts(bom, "/project/version")).isEqualTo(texts(pom(""), "/project/version"));
  }

  /** Maven takes the nearest version, so ours must be further away than an application's. */
  @Test
  void frameworksAreOnlyDistantFallbacks() throws Exception {
    Map<String, Document> poms = new HashMap<>();
    addModules("", poms);
    Map<String, Map<String, Integer>> depths = new HashMap<>();
    for (String artifact : List.of("client", "embedded", "testing", "spring-boot-starter")) {
      depths.put(artifact, new HashMap<>());
      addFrameworks("stele-" + artifact, 2, poms, depths.get(artifact));
    }
    assertThat(depths.get("client"))
        .isEqualTo(Map.of("slf4j-api", 6, "micrometer-observation", 6))
        .isEqualTo(depths.get("embedded"));
    assertThat(depths.get("testing"))
        .isEqualTo(Map.of("junit-jupiter-api", 4, "slf4j-api", 7, "micrometer-observation", 7));
    // Boot does not start with the SLF4J 1.7 of another library.
    assertThat(depths.get("spring-boot-starter"))
        .isEqualTo(Map.of("spring-boot-starter", 4, "slf4j-api", 2, "micrometer-observation", 7));
  }

  private void addModules(String folder, Map<String, Document> poms) throws Exception {
    Document pom = pom(folder);
    poms.put(texts(pom, "/project/artifactId").get(0), pom);
    for (String module : texts(pom, "/project/modules/module")) {
      addModules(Path.of(folder, module).toString(), poms);
    }
  }

  private void addFrameworks(
      String artifact, int depth, Map<String, Document> poms, Map<String, Integer> depths)
      throws Exception {
    String passedOn =
        "/project/dependencies/dependency[not(optional='true' or scope='test' or scope='provided')]";
    List<String> groups = texts(poms.get(artifact), passedOn + "/groupId");
    List<String> names = texts(poms.get(artifact), passedOn + "/artifactId");
    for (int i = 0; i < names.size(); i++) {
      if (groups.get(i).equals("dev.stele")) {
        addFrameworks(names.get(i), depth + 1, poms, depths);
      } else if (groups.get(i).matches(".*(junit|spring|jackson|micrometer|slf4j|logback).*")) {
        depths.merge(names.get(i), depth, Math::min);
      }
    }
  }

  /** The shade plugin replaces both slashes with the platform's separator, even in a regex. */
  @Test
  void noFilterRegexDependsOnTheFileSeparator() throws Exception {
    for (String module : texts(pom(""), "/project/modules/module")) {
      assertThat(texts(pom(module), "//filter//*[starts-with(text(), '%regex')]"))
          .as(module)
          .noneMatch(regex -> regex.contains("/") || regex.contains("\\"));
    }
  }

  @Test
  void theEmbeddingExampleAndGuideNameTheCurrentVersions() throws Exception {
    Document root = pom("");
    Document example = pom("store-client/examples/embedded");
    assertThat(texts(example, "//stele.version")).isEqualTo(texts(root, "/project/version"));
    assertThat(texts(example, "//spring-boot.version"))
        .isEqualTo(texts(root, "//spring-boot.version"));
    List<String> rocksDb = texts(root, "//rocksdb.version");
    assertThat(texts(example, "//dependency[artifactId='rocksdbjni']/version")).isEqualTo(rocksDb);
    assertThat(ROOT.resolve("docs/guides/embedding.md")).content().contains(rocksDb.get(0));
  }

  @Test
  void publishedPomsHaveDescriptiveMetadata() throws Exception {
    for (String module : texts(pom(""), "/project/modules/module")) {
      Document pom = pom(module);
      if (!texts(pom, "//maven.deploy.skip").contains("true")) {
        assertThat(texts(pom, "/project/name")).as(module).hasSize(1);
        assertThat(texts(pom, "/project/description")).as(module).hasSize(1);
      }
    }
    for (String withoutParent : List.of("", "store-client/bom")) {
      for (String element : List.of("licenses/license/url", "developers/developer")) {
        assertThat(texts(pom(withoutParent), "/project/" + element)).as(element).hasSize(1);
      }
    }
  }

  @Test
  void theArchiveIncludesEveryExampleThatAGuideLinksTo() throws Exception {
    Document assembly =
        DocumentBuilderFactory.newInstance()
            .newDocumentBuilder()
            .parse(Path.of("src/main/assembly/files.xml").toFile());
    List<PathMatcher> includes =
        texts(assembly, "//include").stream()
            .map(glob -> ROOT.getFileSystem().getPathMatcher("glob:" + glob))
            .toList();
    Pattern link = Pattern.compile("\\.\\./(store-client/examples/[^)#]+)");
    List<Path> linked = new ArrayList<>();
    try (Stream<Path> guides = Files.list(ROOT.resolve("docs/guides"))) {
      for (Path guide : guides.toList()) {
        link.matcher(Files.readString(guide))
            .results()
            .forEach(it -> linked.add(Path.of(it.group(1))));
      }
    }
    assertThat(linked)
        .isNotEmpty()
        .allMatch(file -> includes.stream().anyMatch(it -> it.matches(file)));
  }
}
