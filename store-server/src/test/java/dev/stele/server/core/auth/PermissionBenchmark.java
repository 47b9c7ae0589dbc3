// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.auth;

import dev.stele.server.core.auth.Principal.Kind;
import dev.stele.server.core.auth.Rights.Verdict;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Limits;
import dev.stele.server.micro.Microbenchmark;
import dev.stele.server.micro.Puts;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;

/** The cost of asking whether a caller may write a key. */
@State(Scope.Benchmark)
public class PermissionBenchmark extends Microbenchmark {
  /** Roles, and as many grants of one each. */
  @Param({"1", "1000"})
  public int roles;

  private final Key key = Puts.key(1);
  private Permissions permissions;
  private Principal caller;
  private Rights rights;

  /** Gives each caller a role with as many rules as there can be. */
  @Setup
  public void prepare() {
    permissions = Permissions.NONE.after(PermissionsTest.fact("mode", "enforce"));
    for (int i = 0; i < roles; i++) {
      String role = "write config/";
      for (int rule = 1; rule < Limits.ROLE_MAX_RULES; rule++) {
        role += "\nwrite desired/" + rule + "/";
      }
      String grant = "name " + name(i) + "\nrole role" + i;
      permissions =
          permissions
              .after(PermissionsTest.fact("role/role" + i, role))
              .after(PermissionsTest.fact("grant/grant" + i, grant));
    }
    caller = new Principal(name(roles / 2), Kind.CLIENT, "");
    rights = permissions.of(caller);
  }

  private static String name(int number) {
    return "spiffe://prod/client/" + number;
  }

  /** For each command. */
  @Benchmark
  public Verdict check() {
    return rights.key(Access.WRITE, key);
  }

  /** For each caller of an entry, with the check of one command. */
  @Benchmark
  public Verdict findAndCheck() {
    return permissions.of(caller).key(Access.WRITE, key);
  }
}
