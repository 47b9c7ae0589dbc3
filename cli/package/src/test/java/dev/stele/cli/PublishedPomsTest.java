// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.ArrayList;
import java.util.List;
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

  /** The manual's projects may get these frameworks only through Stele. */
  @Test
  void modulesBringTheFrameworksThatTheyNeed() throws Exception {
    String passedOn =
        "/project/dependencies/dependency[not(optional='true' or scope='test' or scope='provided')]/artifactId";
    assertThat(texts(pom("store-client"), passedOn))
        .contains("slf4j-api", "micrometer-observation");
    assertThat(texts(pom("store-server/embedded"), passedOn)).contains("slf4j-api");
    assertThat(texts(pom("store-server/testing"), passedOn)).contains("junit-jupiter-api");
    assertThat(texts(pom("store-client/spring-boot-starter"), passedOn))
        .contains("spring-boot-starter");
  }

  /** A user's build ignores our dependency management, and would get the Netty that gRPC names. */
  @Test
  void theServerChoosesItsOwnNetty() throws Exception {
    Document server = pom("store-server");
    assertThat(texts(server, "//dependency[artifactId='grpc-netty']//exclusion/*"))
        .containsExactly("io.netty", "*");
    assertThat(texts(server, "//dependency[groupId='io.netty']/artifactId"))
        .contains("netty-codec-http2");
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
    for (String library : List.of("spring-boot", "spring-cloud", "shedlock")) {
      String version = "/project/properties/" + library + ".version";
      assertThat(texts(example, version)).hasSize(1).isEqualTo(texts(root, version));
    }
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
