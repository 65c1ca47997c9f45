package io.quorate.consensus.catalog;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.argument.Text;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Lists and deletes views, the stores inside the coordination group. Their keys are replicated
 * already, so a view is in the catalog exactly while it has keys. Thread-safe.
 */
final class StoreViewCatalog {
  static final String KIND = "view";

  private static final int BATCH = 64;

  private final ConsistentStore<byte[], byte[]> stores;

  StoreViewCatalog(ConsistentStore<byte[], byte[]> all) {
    this.stores = all.view(Codec.STRING.encode("store/"), Codec.BYTES, Codec.BYTES);
  }

  /** Reads one key of each view. */
  CompletableFuture<List<ComponentId>> list() {
    CompletableFuture<List<ComponentId>> result = new CompletableFuture<>();
    listFrom("0", new ArrayList<>(), result);
    return result;
  }

  private void listFrom(
      String from, List<ComponentId> found, CompletableFuture<List<ComponentId>> result) {
    FutureCombinators.onSuccess(
        stores.scan(from.getBytes(StandardCharsets.ISO_8859_1), 1, Read.LINEARIZABLE),
        result,
        scan -> {
          if (scan.items().isEmpty()) {
            result.complete(found);
            return;
          }
          String name =
              new String(scan.items().get(0).key(), StandardCharsets.ISO_8859_1).split("/", 2)[0];
          found.add(new ComponentId(KIND, name));
          // The character 0 follows the slash.
          listFrom(name + "0", found, result);
        });
  }

  /** Deletes some keys of a view. Completes with false if it had none. */
  CompletableFuture<Boolean> deleteSome(String name) {
    return stores
        .scanPrefix(
            Codec.STRING.encode(Text.requireName("store", name) + "/"), BATCH, Read.LINEARIZABLE)
        .thenCompose(scan ->
            FutureCombinators.each(scan.items(), item -> stores.delete(item.key()))
                .thenApply(done -> !scan.items().isEmpty()));
  }
}
