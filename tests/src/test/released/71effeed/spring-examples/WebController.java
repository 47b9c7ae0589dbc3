import dev.stele.client.Keys;
import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Pass;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import dev.stele.spring.SteleController;
import org.springframework.stereotype.Component;

/** Copies the replica count of each desired state into a configuration document. */
@Component
class WebController implements SteleController<DesiredState> {
  @Override
  public String name() {
    return "web";
  }

  @Override
  public ControllerBuilder<DesiredState> configure(ControllerBuilder.Named controller) {
    return controller.of(Kinds.DESIRED, "prod/").owns(Kinds.CONFIG, "prod/");
  }

  @Override
  public Next reconcile(Pass<DesiredState> pass) throws InterruptedException {
    if (pass.fact().isPresent()) {
      String replicas = String.valueOf(pass.fact().get().body().replicas());
      pass.put(Keys.config(pass.key().name()), ConfigDocument.text("text/plain", replicas));
    }
    return Next.done();
  }
}
