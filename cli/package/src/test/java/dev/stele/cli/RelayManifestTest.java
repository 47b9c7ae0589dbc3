// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.boot.config.ConfigLoader;
import dev.stele.server.boot.config.ConfigSources;
import dev.stele.server.boot.config.StoreConfig;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.PodTemplateSpec;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.apps.Deployment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.yaml.snakeyaml.Yaml;
import tools.jackson.databind.ObjectMapper;

/** The manifest for relays has Kubernetes' types, and gives each pod a valid configuration. */
final class RelayManifestTest {
  @Test
  void eachPodIsARelayThatTheServiceSelects() throws IOException {
    List<Object> documents = new ArrayList<>();
    new Yaml()
        .loadAll(Files.readString(Path.of("../../config/kubernetes/stele-relays.yaml")))
        .forEach(documents::add);
    ObjectMapper mapper = new ObjectMapper();
    Service service = mapper.convertValue(documents.get(0), Service.class);
    PodTemplateSpec pod =
        mapper.convertValue(documents.get(1), Deployment.class).getSpec().getTemplate();
    Container container = pod.getSpec().getContainers().get(0);
    Map<String, String> variables =
        new HashMap<>(Map.of("STELE_NODE_ID", "stele-relay-5d4f8-x7k2p"));
    container.getEnv().stream()
        .filter(each -> each.getValue() != null)
        .forEach(each ->
            variables.put(
                each.getName(),
                each.getValue()
                    .replace("$(POD_NAMESPACE)", "prod")
                    .replace("$(POD_IP)", "10.0.0.7")));

    StoreConfig config =
        ConfigLoader.load(
                new ConfigSources(
                    Optional.of(Path.of("../../config/server.yaml")), variables, List.of()))
            .config();

    assertThat(config.relay().upstreams()).hasSize(3).contains("stele-2.stele.prod.svc:7400");
    assertThat(config.address().api()).isEqualTo("10.0.0.7:7400");
    assertThat(service.getSpec().getSelector()).isEqualTo(pod.getMetadata().getLabels());
    assertThat(container.getAdditionalProperties()).isEmpty();
    assertThat(pod.getSpec().getAdditionalProperties()).isEmpty();
  }
}
