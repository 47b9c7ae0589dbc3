// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests.contract;

import dev.stele.client.LeaseRef;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** A condition under which rows run. This class itself changes nothing. */
class Column {
  /** Intercepts a call of the API. */
  @Nullable Object call(Run run, Spy.Call call) throws Exception {
    return call.proceed();
  }

  /** Background work has just been started. */
  void started(Run run) throws Exception {}

  /** Background work has been verified once, and will be verified again. */
  void running(Run run) throws Exception {}

  /** The number of threads in {@link Run#together}. */
  int threads() {
    return 1;
  }

  /** The lease that {@link Run#seed} binds facts to. */
  Optional<LeaseRef> binding() {
    return Optional.empty();
  }

  /** The caller changes its bodies and collections as soon as a method has returned. */
  static final class MutableArguments extends Column {
    static boolean appliesTo(Spy.Call call) {
      return call.arguments().stream()
          .anyMatch(it -> it instanceof AtomicLong || it instanceof List || it instanceof Map);
    }

    @Override
    @Nullable Object call(Run run, Spy.Call call) throws Exception {
      List<Runnable> changes = new ArrayList<>();
      for (int i = 0; i < call.arguments().size(); i++) {
        Object argument = call.arguments().get(i);
        if (argument instanceof AtomicLong body) {
          changes.add(() -> body.set(-1));
        } else if (argument instanceof List<?> list) {
          List<?> own = new ArrayList<>(list);
          call = call.with(i, own);
          changes.add(own::clear);
        } else if (argument instanceof Map<?, ?> map) {
          Map<?, ?> own = new HashMap<>(map);
          call = call.with(i, own);
          changes.add(own::clear);
        }
      }
      Object result = call.proceed();
      changes.forEach(Runnable::run);
      return result;
    }
  }
}
