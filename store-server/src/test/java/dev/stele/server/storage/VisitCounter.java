// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.view.View;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Counts the rows that a store really hands out, independently of the meter. */
public final class VisitCounter {
  private static final Set<String> LOOKUPS =
      Set.of("row", "fact", "standing", "session", "leaseState", "change", "before", "required");

  private long rows;
  private long compacted;
  private long factBytes;

  /** {@code view}, counted by this. */
  public <V extends View> V counting(Class<V> type, V view) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> call(view, method, arguments)));
  }

  private Object call(View view, Method method, Object @Nullable [] arguments) throws Throwable {
    if (arguments != null && method.getName().startsWith("scan")) {
      int last = arguments.length - 1;
      arguments[last] =
          counting(
              arguments[last],
              view.meta().featureLevel() >= FeatureLevels.FREE_TOMBSTONES
                  ? Long.MAX_VALUE
                  : view.meta().floor());
    }
    try {
      Object result = method.invoke(view, arguments);
      if (LOOKUPS.contains(method.getName())) {
        count(result instanceof Optional<?> found ? found.orElse(null) : result);
      }
      return result;
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }

  @SuppressWarnings("unchecked") // The only consumer that a view takes is one of keys.
  private Object counting(Object visitor, long floor) {
    if (visitor instanceof View.RowVisitor next) {
      return (View.RowVisitor)
          row -> {
            if (row.compacted(floor)) {
              compacted++;
            } else {
              count(row);
            }
            return next.visit(row);
          };
    }
    Consumer<Key> counter = this::count;
    return counter.andThen((Consumer<Key>) visitor);
  }

  private void count(@Nullable Object found) {
    rows++;
    Row row = found instanceof Change change ? change.row() : found instanceof Row is ? is : null;
    factBytes += row instanceof Fact fact ? fact.sizeBytes() : 0;
  }

  /** Without the tombstones that scans pass free of charge. */
  public long rows() {
    return rows;
  }

  public long compacted() {
    return compacted;
  }

  long factBytes() {
    return factBytes;
  }
}
