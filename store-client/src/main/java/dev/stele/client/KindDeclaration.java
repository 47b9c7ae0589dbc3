// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.error.AlreadyExistsException;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.log.Log;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.KindPolicy.LeaseLoss;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;

/** Creates a kind unless it exists; see {@link Facts#declare}. */
final class KindDeclaration {
  private static final Log LOG = Log.of(KindDeclaration.class);

  private KindDeclaration() {}

  /** Reads first, so that a program that may not write policies can declare an existing kind. */
  static CompletableFuture<KindPolicy> start(Facts facts, String kind, KindPolicy declared) {
    return facts
        .get(Keys.kind(kind))
        .thenCompose(
            read ->
                read.fact()
                    .map(fact -> ClientFuture.completed(checked(kind, declared, fact.body())))
                    .orElseGet(() -> create(facts, kind, declared)));
  }

  private static CompletableFuture<KindPolicy> create(
      Facts facts, String kind, KindPolicy declared) {
    return facts
        .put(Keys.kind(kind), declared, Expect.absent())
        .thenApply(created -> explicit(kind, declared))
        .exceptionallyCompose(
            failure ->
                ApplicationCode.unwrap(failure) instanceof AlreadyExistsException
                    ? start(facts, kind, declared)
                    : ClientFuture.failed(withAdvice(kind, declared, failure)));
  }

  private static Throwable withAdvice(String kind, KindPolicy declared, Throwable failure) {
    if (!(ApplicationCode.unwrap(failure) instanceof ForbiddenException refusal)) {
      return failure;
    }
    String type = declared.bodyType().name().toLowerCase(Locale.ROOT);
    return new ForbiddenException(
        refusal.reason(),
        refusal.getMessage()
            + "; the kind does not exist, so ask an admin to run `stele kind set "
            + kind
            + " --type "
            + type
            + "`",
        refusal.field().orElse(null),
        refusal);
  }

  private static KindPolicy checked(String kind, KindPolicy declared, KindPolicy stored) {
    if (stored.bodyType() != declared.bodyType()) {
      throw new IllegalStateException(
          "the kind "
              + kind
              + " exists with the body type "
              + stored.bodyType()
              + ", but this program declares "
              + declared.bodyType()
              + "; choose another name");
    }
    if (!explicit(kind, stored).equals(explicit(kind, declared))) {
      LOG.atWarn()
          .log(
              "the kind "
                  + kind
                  + " keeps its policy, which differs from the one that this program declares;"
                  + " change it with `stele kind set "
                  + kind
                  + "`");
    }
    return explicit(kind, stored);
  }

  /** The server fills in this default. */
  private static KindPolicy explicit(String kind, KindPolicy policy) {
    return policy.withOnLeaseLoss(policy.onLeaseLoss().orElse(LeaseLoss.standard(kind)));
  }
}
