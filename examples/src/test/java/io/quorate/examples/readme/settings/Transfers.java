package io.quorate.examples.readme.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.codec.Codec;
import java.io.IOException;

/** A sharded store on one node, with the balance of one account. */
public abstract class Transfers extends OneNodeCluster {
  protected final ShardedStore<String, Long> accounts =
      cluster.sharded(
          "accounts", Codec.STRING, Codec.LONG, ShardOptions.forNodes(1).groupedBy('/'));

  /** Fills the store. */
  protected Transfers() {
    cluster.ready().join();
    accounts.put("ada/balance", 100L).join();
  }

  @Override
  public void after() throws IOException {
    assertThat(accounts.get("ada/balance").join().orElseThrow().value()).isEqualTo(90);
    assertThat(accounts.get("bob/balance").join().orElseThrow().value()).isEqualTo(10);
    super.after();
  }
}
