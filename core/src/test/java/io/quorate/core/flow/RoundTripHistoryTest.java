package io.quorate.core.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class RoundTripHistoryTest {
  private static final NodeId PEER = NodeId.of("peer");

  private long seconds;
  private final RoundTripHistory history =
      new RoundTripHistory(() -> TimeUnit.SECONDS.toNanos(seconds));

  @Test
  void the_shortest_round_trip_of_a_peer_counts_for_up_to_two_minutes() {
    history.add(PEER, 80);

    seconds = 119;
    assertThat(history.add(PEER, 230)).isEqualTo(80);
    assertThat(history.add(NodeId.of("other"), 150)).isEqualTo(150);
    seconds = 120;
    assertThat(history.add(PEER, 240)).isEqualTo(230);
    seconds = 240;
    assertThat(history.add(PEER, 300)).isEqualTo(300);
  }

  @Test
  void a_removed_peer_has_no_history() {
    history.add(PEER, 80);
    seconds = 60;
    history.add(PEER, 90);

    history.remove(PEER);

    assertThat(history.add(PEER, 230)).isEqualTo(230);
  }
}
