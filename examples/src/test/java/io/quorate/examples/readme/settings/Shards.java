package io.quorate.examples.readme.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.io.IOException;

/** A node that forms a sharded store, and a second node that waits to be added. */
@SuppressWarnings("this-escape") // The fields use only the superclass, which is complete.
public abstract class Shards extends Accounts {
  protected final NodeId newNode = n2;
  protected final int maxNodes = 1;
  private final Environment other = peer(newNode);
  private final ShardedStore<String, Long> added =
      ShardedStore.open(
          Raft.open(other),
          "accounts",
          ConsistentStore.remote(other, "settings", nodes, Codec.STRING, Codec.BYTES)
              .item("accounts"),
          Codec.STRING,
          Codec.LONG);

  @Override
  public void after() throws IOException {
    assertThat(added.get("ada/balance").join().orElseThrow().value()).isEqualTo(100);
    super.after();
  }
}
