package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Address;
import io.quorate.replication.Tag;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A loop that does not wait for its writes, on three newly started nodes. {@code
 * StoreBackpressureTest} checks the latency of such writes, in simulated time.
 */
class PlainLoopTest {
  private static final int WRITES = 10_000;
  private static final WriteOptions PATIENT =
      WriteOptions.at(Consistency.QUORUM).withTimeout(Duration.ofMinutes(1));

  @TempDir Path directory;

  @Test
  void all_that_it_writes_is_stored() throws Exception {
    List<NodeId> ids = QuorumCluster.ids(3);
    List<Environment> nodes = new ArrayList<>();
    try {
      List<QuorumStore<String, byte[]>> stores = new ArrayList<>();
      for (NodeId id : ids) {
        Environment node =
            Environment.real(
                EnvironmentOptions.of(id, "loop")
                    .withListen(Address.parse("127.0.0.1:0"))
                    .withDataDirectory(directory.resolve(id.value())));
        for (Environment other : nodes) {
          node.transport().setPeer(other.self(), other.transport().address());
          other.transport().setPeer(id, node.transport().address());
        }
        nodes.add(node);
        stores.add(
            QuorumStore.open(
                    node,
                    Placement.everywhere(1, ids),
                    Codec.STRING,
                    Codec.BYTES,
                    QuorumOptions.in("q"))
                .join());
      }
      for (QuorumStore<String, byte[]> store : stores) {
        store.ready().get(120, TimeUnit.SECONDS);
      }

      List<CompletableFuture<Tag>> writes = new ArrayList<>();
      for (int i = 0; i < WRITES; i++) {
        writes.add(stores.get(0).put("k" + i, new byte[100], PATIENT));
      }

      for (CompletableFuture<Tag> write : writes) {
        assertThat(write.get(120, TimeUnit.SECONDS)).isNotNull();
      }
      assertThat(stores.get(1).count().get(120, TimeUnit.SECONDS)).isEqualTo(WRITES);
    } finally {
      nodes.forEach(Environment::close);
    }
  }
}
