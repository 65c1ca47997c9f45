package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.access.LongPollMonitor;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Requests that wait at a member until there is news. */
class LongRequestsTest {
  private static final NodeId MEMBER = NodeId.of("a");
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final Simulation simulation = Simulation.seeded(5);
  private final Environment outside = simulation.node(NodeId.of("g"), self -> self).service();
  private final LongPollMonitor requests = StoreService.of(outside).longRequests();

  @AfterEach
  void close() {
    simulation.close();
  }

  @Test
  void requests_to_a_member_that_stays_connected_but_hangs_are_refused_within_seconds() {
    Handler unreachable =
        new Handler() {
          @Override
          public void onRequest(Request request) {}
        };
    simulation.node(
        MEMBER,
        member -> member.transport().open("stores", member.eventLoop("store"), unreachable));

    CompletableFuture<byte[]> answer = requests.request(MEMBER, new byte[1], LIMIT);
    simulation.run(Duration.ofSeconds(5));

    assertThat(answer)
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withCauseInstanceOf(RefusedException.class);
  }

  @Tag("slow")
  @Test
  void watchers_beyond_the_limit_get_their_changes_and_closed_ones_make_room() {
    List<NodeId> members = List.of(MEMBER);
    simulation.node(
        MEMBER,
        member ->
            ConsistentStore.open(Raft.open(member), "kv", members, Codec.STRING, Codec.STRING));
    ConsistentStore<String, String> store =
        ConsistentStore.remote(outside, "kv", members, Codec.STRING, Codec.STRING);
    simulation.await(store.ready(), LIMIT);
    List<StoreWatch> watches = new ArrayList<>();
    for (int i = 0; i < LongPollMonitor.MAX_PER_MEMBER; i++) {
      watches.add(store.watch(WatchOptions.key("idle/" + i).from(1), event -> {}));
    }
    simulation.run(Duration.ofSeconds(1));
    assertThat(requests.isCrowded(MEMBER)).isTrue();

    List<StoreEvent<String, String>> events = new ArrayList<>();
    simulation.await(store.watch(WatchOptions.key("k"), events::add).begun(), LIMIT);
    simulation.run(Duration.ofSeconds(5));
    simulation.await(store.put("k", "v"), LIMIT);
    simulation.run(Duration.ofMillis(1_100));
    assertThat(events).hasSize(1);

    watches.forEach(StoreWatch::close);
    assertThat(requests.isCrowded(MEMBER)).isFalse();
  }
}
