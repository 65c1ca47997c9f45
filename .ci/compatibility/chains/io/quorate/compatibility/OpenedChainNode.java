package io.quorate.compatibility;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import java.util.concurrent.CompletableFuture;

/** The member of the version that loaded this class. */
public record OpenedChainNode(ConsistentStore<String, String> store) implements ChainNode {
  /** Called by reflection, from another class loader. */
  public static Opening opening() {
    return (node, members) ->
        new OpenedChainNode(
            ConsistentStore.open(Raft.open(node), "large", members, Codec.STRING, Codec.STRING));
  }

  @Override
  public CompletableFuture<?> put(String key, String value) {
    return store.put(key, value);
  }

  @Override
  public CompletableFuture<String> get(String key) {
    return store.get(key).thenApply(found -> found.orElseThrow().value());
  }

  @Override
  public boolean leads() {
    return store.node().status().role() == Role.LEADER;
  }

  @Override
  public long term() {
    return store.node().status().term();
  }
}
