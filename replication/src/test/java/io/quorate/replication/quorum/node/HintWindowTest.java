package io.quorate.replication.quorum.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class HintWindowTest {
  private static final long MILLI = 1_000_000;
  private static final Key KEY = new Key(new byte[] {1});
  private static final Tag TAG = new Tag(5, NodeId.of("a"), 1);

  private final HintWindow window =
      new HintWindow(() -> new CongestionWindow(4 << 20), new AtomicLong()::incrementAndGet);

  @Test
  void a_new_connection_forgets_the_losses_of_the_outage() {
    int before = window.pieceBytes();
    window.sent(KEY, TAG, 1 << 20, 0);
    window.pieceSent(1 << 20, 0);
    window.expire(1_100 * MILLI);
    assertThat(window.pieceBytes()).isLessThan(before);

    window.reconnected();

    assertThat(window.pieceBytes()).isEqualTo(before);
  }

  @Test
  void the_time_out_doubles_and_the_answer_to_the_first_copy_still_counts() {
    long first = window.sent(KEY, TAG, 1 << 20, 0);
    window.expire(900 * MILLI);
    assertThat(window.hasRoom(false)).isFalse();
    window.expire(1_100 * MILLI);
    assertThat(window.hasRoom(false)).isTrue();

    window.sent(KEY, TAG, 1 << 20, 1_100 * MILLI);
    window.expire(3_000 * MILLI);
    assertThat(window.isInFlight(KEY)).isTrue();
    window.expire(3_200 * MILLI);
    assertThat(window.isInFlight(KEY)).isFalse();

    assertThat(window.acknowledged(first, 9_000 * MILLI)).isPresent();
  }

  @Test
  void a_receipt_acknowledges_no_hint() {
    window.sent(KEY, TAG, 10, 0);
    long receipt = window.pieceSent(10, 0);

    assertThat(window.received(receipt, MILLI)).isTrue();
    assertThat(window.isInFlight(KEY)).isTrue();
  }

  @Test
  void a_missing_receipt_times_out_and_is_no_refusal_if_it_comes_late() {
    long hint = window.sent(KEY, TAG, 1 << 20, 0);
    long receipt = window.pieceSent(1 << 20, 0);
    window.acknowledged(hint, MILLI);
    assertThat(window.hasRoom(false)).isFalse();

    window.expire(1_100 * MILLI);

    assertThat(window.hasRoom(false)).isTrue();
    assertThat(window.refused(receipt)).isFalse();
  }

  @Test
  void the_answer_to_an_older_version_does_not_acknowledge_a_newer_one() {
    long older = window.sent(KEY, TAG, 10, 0);
    window.releaseAll();
    window.sent(KEY, new Tag(6, NodeId.of("a"), 1), 10, MILLI);

    assertThat(window.acknowledged(older, 2 * MILLI)).isEmpty();
    assertThat(window.isInFlight(KEY)).isTrue();
  }
}
