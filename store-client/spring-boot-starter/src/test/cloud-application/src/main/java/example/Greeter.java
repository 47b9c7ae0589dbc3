// SPDX-License-Identifier: Apache-2.0
package example;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

@RestController
@RefreshScope
public class Greeter {
  private final String greeting;
  private final RestClient client;

  Greeter(@Value("${greeting} ${audience}") String greeting, RestClient.Builder balanced) {
    this.greeting = greeting;
    this.client = balanced.build();
  }

  @GetMapping("/greeting")
  public String greeting() {
    return greeting;
  }

  @GetMapping("/discovered")
  public String discovered() {
    return client.get().uri("http://greeter/greeting").retrieve().body(String.class);
  }
}
