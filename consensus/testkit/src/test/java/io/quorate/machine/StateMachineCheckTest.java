package io.quorate.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.core.codec.Codec;
import io.quorate.life.TestCluster;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StateMachineCheckTest {
  private static final List<String> COMMANDS = List.of("+tea", "+mug", "-pot", "-tea", "-mug");
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  /** The time at which each item was added, with one mistake or none. */
  private static final class Shelf implements StateMachine<String, Long> {
    private final Map<String, Long> items = new HashMap<>();
    private final String mistake;
    private boolean restored;

    Shelf(String mistake) {
      this.mistake = mistake;
    }

    @Override
    public Long apply(Applied at, String command) {
      String item = command.substring(1);
      if (command.startsWith("+")) {
        items.put(item, mistake.equals("clock") ? System.currentTimeMillis() : at.timeMillis());
      } else if (items.remove(item) == null) {
        throw new IllegalArgumentException("no " + item);
      }
      return (long) items.size();
    }

    @Override
    public Frozen freeze() {
      Map<String, Long> frozen = mistake.equals("shares") ? items : Map.copyOf(items);
      return out -> {
        DataOutputStream data = new DataOutputStream(out);
        data.writeInt(frozen.size());
        for (Map.Entry<String, Long> item : frozen.entrySet()) {
          data.writeUTF(item.getKey());
          data.writeLong(mistake.equals("loses") ? 0 : item.getValue());
        }
      };
    }

    @Override
    public void restore(InputStream in) throws IOException {
      restored = true;
      if (!mistake.equals("merges")) {
        items.clear();
      }
      DataInputStream data = new DataInputStream(in);
      for (int left = data.readInt(); left > 0; left--) {
        items.put(data.readUTF(), data.readLong());
      }
    }
  }

  private static void verify(String mistake) {
    StateMachineCheck.verify(() -> new Shelf(mistake), shelf -> shelf.items, COMMANDS);
  }

  @Test
  void a_correct_machine_passes() {
    verify("none");
  }

  @ParameterizedTest
  @CsvSource({
    "clock, apply is not deterministic",
    "shares, freeze shares state",
    "merges, restore merges",
    "loses, freeze and restore do not keep"
  })
  void each_classic_mistake_is_named(String mistake, String message) {
    assertThatThrownBy(() -> verify(mistake))
        .isInstanceOf(AssertionError.class)
        .hasMessageStartingWith(message);
  }

  @Test
  @Tag("slow")
  void a_restarted_node_of_a_test_cluster_restores_its_snapshot() {
    try (TestCluster cluster = TestCluster.start(3)) {
      var shelves =
          cluster.open(node -> {
            var group =
                node.raft().group("shelf").open(new Shelf("none"), Codec.STRING, Codec.LONG);
            node.follow(group);
            return group;
          });
      shelves.get(0).submit("+tea").join();
      shelves.get(0).read(shelf -> true, Read.LINEARIZABLE).join();
      shelves.get(0).snapshot().join();
      cluster.node(0).close();
      shelves.get(1).submit("+mug").join();

      cluster.restart(0);

      assertThat(shelves.get(0).read(shelf -> shelf.restored, Read.LOCAL))
          .succeedsWithin(TIMEOUT)
          .isEqualTo(true);
      cluster.restart(0, 1, 2);
      assertThat(shelves.get(2).submit("+pot")).succeedsWithin(TIMEOUT).isEqualTo(3L);
    }
  }
}
