import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.spring.test.AutoConfigureStele;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

@SpringBootTest
@AutoConfigureStele
class WebControllerTest {
  @Autowired StoreClient store;

  @Test
  void writesTheReplicaCount() {
    store.facts().put(Keys.desired("prod/web"), DesiredState.replicas(3)).join();
    await()
        .atMost(Duration.ofSeconds(60))
        .until(() -> store.facts().get(Keys.config("prod/web")).join().fact().isPresent());
  }
}
