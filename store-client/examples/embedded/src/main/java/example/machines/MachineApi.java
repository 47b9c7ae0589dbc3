// SPDX-License-Identifier: Apache-2.0
package example.machines;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.FactKind;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;

/** Any instance serves any request, and reads see every acknowledged write. */
@RestController
@RequestMapping("/machines/{name}")
class MachineApi {
  private final StoreClient store;

  MachineApi(StoreClient store) {
    this.store = store;
  }

  @PutMapping
  CompletableFuture<Map<String, Long>> put(
      @PathVariable String name, @RequestBody Machine machine) {
    return store
        .facts()
        .put(FactKey.of(Machine.KIND, name), machine)
        .thenApply(fact -> Map.of("revision", fact.modRevision()));
  }

  @DeleteMapping
  CompletableFuture<Void> delete(@PathVariable String name) {
    return store.facts().delete(FactKey.of(Machine.KIND, name)).thenAccept(deleted -> {});
  }

  @GetMapping
  CompletableFuture<ResponseEntity<Machine>> get(@PathVariable String name) {
    return read(Machine.KIND, name);
  }

  @GetMapping("/status")
  CompletableFuture<ResponseEntity<Machine.Status>> status(@PathVariable String name) {
    return read(Machine.Status.KIND, name);
  }

  private <T> CompletableFuture<ResponseEntity<T>> read(FactKind<T> kind, String name) {
    return store
        .facts()
        .get(FactKey.of(kind, name))
        .thenApply(got -> ResponseEntity.of(got.fact().map(Fact::body)));
  }
}
