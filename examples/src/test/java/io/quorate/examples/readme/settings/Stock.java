package io.quorate.examples.readme.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import java.io.IOException;
import java.util.List;

/** A store with ten mugs, on one node. */
public abstract class Stock extends Profiles {
  /** A type of the application, for which a page writes a codec. */
  public record Price(long cents, String currency) {}

  protected final ConsistentStore<String, Long> stock =
      ConsistentStore.open(Raft.open(environment), "stock", List.of(n1), Codec.STRING, Codec.LONG);

  /** Fills the store. */
  protected Stock() {
    stock.put("mugs", 10L).join();
  }

  @Override
  public void after() throws IOException {
    assertThat(stock.get("mugs").join()).isPresent();
    super.after();
  }
}
