// SPDX-License-Identifier: Apache-2.0
package example.machines;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Pass;
import dev.stele.spring.SteleController;
import org.springframework.stereotype.Component;

/** Keeps a status for every machine. One instance leads, and the others stand by. */
@Component
class MachineController implements SteleController<Machine> {
  @Override
  public String name() {
    return "machines";
  }

  @Override
  public ControllerBuilder<Machine> configure(ControllerBuilder.Named controller) {
    return controller.of(Machine.KIND, "").owns(Machine.Status.KIND, "");
  }

  @Override
  public Next reconcile(Pass<Machine> pass) throws InterruptedException {
    FactKey<Machine.Status> status = FactKey.of(Machine.Status.KIND, pass.key().name());
    if (pass.fact().isEmpty()) {
      pass.delete(status);
    } else {
      Fact<Machine> wanted = pass.fact().get();
      // A real controller would call its cloud here, with pass.token() as the fencing token.
      Machine machine = wanted.body();
      pass.put(status, new Machine.Status(machine.image(), machine.cpus(), wanted.modRevision()));
    }
    return Next.done();
  }
}
