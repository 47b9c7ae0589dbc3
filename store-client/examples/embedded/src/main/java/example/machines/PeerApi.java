// SPDX-License-Identifier: Apache-2.0
package example.machines;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/** The instances call each other by the application's name. */
@RestController
class PeerApi {
  private final RestClient peers;
  private final String instance;

  PeerApi(RestClient.Builder loadBalanced, @Value("${instance:${HOSTNAME}}") String instance) {
    this.peers = loadBalanced.baseUrl("http://machines").build();
    this.instance = instance;
  }

  @GetMapping("/instance")
  String instance() {
    return "instance " + instance + "\n";
  }

  @GetMapping("/peer")
  String peer() {
    return peers.get().uri("/instance").retrieve().body(String.class);
  }
}
