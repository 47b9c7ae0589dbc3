// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.log;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;

/** What an SLF4J gets that knows texts and causes only. */
final class LogTest {
  private final List<List<Object>> calls = new ArrayList<>();
  private boolean wanted = true;

  private final Log log =
      new Log(
          (Logger)
              Proxy.newProxyInstance(
                  Logger.class.getClassLoader(),
                  new Class<?>[] {Logger.class},
                  (proxy, method, arguments) -> {
                    if (method.getName().startsWith("is")) {
                      return wanted;
                    }
                    List<Object> call = new ArrayList<>(Arrays.asList(arguments));
                    call.add(0, method.getName());
                    calls.add(call);
                    return null;
                  }),
          false);

  @Test
  void fieldsFollowTheMessage() {
    Exception cause = new Exception("broken");
    log.atWarn().setCause(cause).addKeyValue("endpoint", "a:1").addKeyValue("term", 3).log("away");
    log.atError().log("plain");
    assertThat(calls)
        .containsExactly(
            List.of("warn", "away endpoint=a:1 term=3", cause),
            Arrays.asList("error", "plain", null));
  }

  @Test
  void disabledLevelsLogNothing() {
    wanted = false;
    log.atDebug().addKeyValue("endpoint", "a:1").log("away");
    assertThat(calls).isEmpty();
  }
}
