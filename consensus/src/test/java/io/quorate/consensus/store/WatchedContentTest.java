package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class WatchedContentTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final NodeId MEMBER = NodeId.of("member");
  private static final NodeId CLIENT = NodeId.of("client");

  @Test
  void a_watcher_learns_of_a_write_between_its_creation_and_the_start_of_its_watch() {
    try (Simulation simulation = Simulation.seeded(1)) {
      ConsistentStore<String, String> member =
          simulation.node(MEMBER, WatchedContentTest::member).service();
      ConsistentStore<String, String> client =
          simulation.node(CLIENT, WatchedContentTest::client).service();
      simulation.network().isolate(CLIENT);
      WatchedContent watcher = new WatchedContent(client);

      simulation.await(member.put("k0", "early"), TIMEOUT);
      simulation.network().heal();
      simulation.run(TIMEOUT);
      simulation.await(member.put("k1", "late"), TIMEOUT);
      simulation.run(TIMEOUT);

      assertThat(watcher.values()).isEqualTo(Map.of("k0", "early", "k1", "late"));
    }
  }

  private static ConsistentStore<String, String> member(Environment environment) {
    return ConsistentStore.open(
        Raft.open(environment), "kv", List.of(MEMBER), Codec.STRING, Codec.STRING);
  }

  private static ConsistentStore<String, String> client(Environment environment) {
    return ConsistentStore.remote(environment, "kv", List.of(MEMBER), Codec.STRING, Codec.STRING);
  }
}
