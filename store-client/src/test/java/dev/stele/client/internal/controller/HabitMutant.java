// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Compare;
import dev.stele.client.Fact;
import dev.stele.client.Facts;
import dev.stele.client.Leases;
import dev.stele.client.Operation;
import dev.stele.client.RawFacts;
import dev.stele.client.StoreClient;
import dev.stele.client.Txn;
import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.informer.Change;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerBuilder;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.facts.WriteObserver;
import io.micrometer.observation.ObservationRegistry;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.StreamSupport;

/** Faults in the kit's handling of children, own writes and effects, for a simulation to detect. */
public enum HabitMutant {
  NONE,
  /** A change to a child does not wake its owner. */
  CHILD_WAKES_NO_OWNER,
  /** A term starts only with the keys whose own facts exist. */
  ORPHANS_NOT_SCANNED,
  /** A child is created without regard to its owner or the owner record. */
  CREATE_IGNORES_OWNER,
  /** A key's own writes count as those of another writer. */
  OWN_WRITES_NOT_RECOGNIZED,
  /** Every put of a fact starts a new life. */
  IDENTITY_BY_REVISION,
  /** A fact that is created again continues its earlier life. */
  IDENTITY_BY_NAME;

  /** Begins a controller with this fault. */
  public ControllerBuilder.Named controller(
      String name, StoreClient client, Scheduler time, SimulatedParts real) {
    Controllers.Parts parts =
        new Controllers.Parts() {
          @Override
          public WorkThreads threads(String prefix) {
            return real.threads(prefix);
          }

          @Override
          public Leases leases(StoreClient of) {
            return real.leases(of);
          }

          @Override
          public String member() {
            return real.member();
          }

          @Override
          public Informer informer(InformerBuilder draft) {
            return mutated(Informer.class, draft.start());
          }

          @Override
          public Facts facts(StoreClient of) {
            return mutated(Facts.class, of.facts());
          }
        };
    return new Controllers(client, time, ObservationRegistry.NOOP, parts).controller(name);
  }

  private <T> T mutated(Class<T> type, T real) {
    if (this == NONE) {
      return real;
    }
    return SimulatedParts.instead(
        type,
        (proxy, method, arguments) -> {
          Object[] given = arguments(method.getName(), arguments);
          if (this == OWN_WRITES_NOT_RECOGNIZED && method.getName().equals("put")) {
            return new WriteObserver() {}.observe(() -> call(real, method, given));
          }
          Object result = SimulatedParts.onTo(real, method, given);
          return result(real, method.getName(), result);
        });
  }

  private static Object call(Object real, java.lang.reflect.Method method, Object[] arguments) {
    try {
      return SimulatedParts.onTo(real, method, arguments);
    } catch (Throwable thrown) {
      throw new IllegalStateException(thrown);
    }
  }

  @SuppressWarnings("unchecked")
  private Object[] arguments(String method, Object[] given) {
    if (this == CREATE_IGNORES_OWNER && method.equals("when")) {
      return new Object[] {new Compare[] {((Compare[]) given[0])[0]}};
    }
    if (this == CREATE_IGNORES_OWNER && method.equals("then")) {
      return new Object[] {new Operation[] {((Operation[]) given[0])[0]}};
    }
    if (this == CHILD_WAKES_NO_OWNER && method.equals("listen")) {
      Consumer<List<Change>> listener = (Consumer<List<Change>>) given[0];
      Consumer<List<Change>> partial =
          changes ->
              listener.accept(
                  changes.stream().filter(it -> !it.key().text().startsWith("instance/")).toList());
      return new Object[] {partial};
    }
    return given == null ? new Object[0] : given;
  }

  private Object result(Object real, String method, Object result) {
    if (result instanceof Facts facts) {
      return mutated(Facts.class, facts);
    } else if (result instanceof RawFacts raw) {
      return mutated(RawFacts.class, raw);
    } else if (result instanceof Txn txn) {
      return mutated(Txn.class, txn);
    } else if (result instanceof InformerView view) {
      return mutated(InformerView.class, view);
    } else if (real instanceof InformerView view) {
      if (this == ORPHANS_NOT_SCANNED && method.equals("iterator")) {
        return StreamSupport.stream(view.spliterator(), false)
            .filter(fact -> fact.key().text().startsWith("app/"))
            .iterator();
      } else if (result instanceof Optional<?> got) {
        return got.map(fact -> withLife((Fact<?>) fact));
      }
    }
    return result;
  }

  private <T> Fact<T> withLife(Fact<T> fact) {
    long created =
        switch (this) {
          case IDENTITY_BY_REVISION -> fact.modRevision();
          case IDENTITY_BY_NAME -> 1;
          default -> fact.createRevision();
        };
    return new Fact<>(
        fact.key(), fact.body(), created, fact.modRevision(), fact.version(), fact.lease());
  }
}
