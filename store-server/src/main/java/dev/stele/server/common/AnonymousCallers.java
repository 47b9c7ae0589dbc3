// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.util.Optional;

/** Where a node refuses callers without a certificate or token, in every authorization mode. */
public enum AnonymousCallers {
  ALLOWED,

  /** As etcd does once it has a client CA. */
  REFUSED_FOR_ETCD,

  REFUSED;

  /** The one that refuses more. */
  public AnonymousCallers orStricter(AnonymousCallers other) {
    return compareTo(other) >= 0 ? this : other;
  }

  /** Why an anonymous call is refused. Empty if its permissions decide. */
  public Optional<String> refusal(boolean isEtcd) {
    if (this == ALLOWED || (this == REFUSED_FOR_ETCD && !isEtcd)) {
      return Optional.empty();
    }
    return Optional.of(
        "this node refuses anonymous callers, because "
            + (this == REFUSED ? "auth.anonymous is refuse" : "etcd.client-ca is set")
            + ": present a client certificate, "
            + (isEtcd ? "or a user name and password" : "or an access token"));
  }
}
