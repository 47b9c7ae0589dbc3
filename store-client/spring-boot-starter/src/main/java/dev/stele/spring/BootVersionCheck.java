// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.context.event.ApplicationStartingEvent;
import org.springframework.context.ApplicationListener;

/**
 * Stops an application on a Spring Boot before version 4, where it would start without the health
 * indicators. This class uses only types that those versions have.
 */
final class BootVersionCheck implements ApplicationListener<ApplicationStartingEvent> {
  @Override
  public void onApplicationEvent(ApplicationStartingEvent event) {
    check(SpringBootVersion.getVersion());
  }

  static void check(String version) {
    if (version.matches("[123]\\..*")) {
      throw new IllegalStateException(
          "stele-spring-boot-starter needs Spring Boot 4.0 or newer, but this application runs on Spring Boot "
              + version
              + ": upgrade the application to Spring Boot 4");
    }
  }
}
