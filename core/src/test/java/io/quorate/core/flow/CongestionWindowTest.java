package io.quorate.core.flow;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CongestionWindowTest {
  private record Flight(CongestionWindow.Piece piece, long answerNanos) {}

  /** A link with one queue, whose sender always has more to send. */
  private static final class Path {
    final CongestionWindow window = new CongestionWindow(64 << 20);
    final Deque<Flight> flights = new ArrayDeque<>();
    long nowNanos;
    long freeNanos;
    long longestQueueNanos;

    /** The size of the values, which the sender cannot divide. */
    int valueBytes;

    /** The mean length of the receiver's runs and of its stalls; 0 if it never stalls. */
    long stallNanos;

    private final SplittableRandom random = new SplittableRandom(1);
    private long stallFromNanos;
    private long stallToNanos;

    private long afterStall(long nanos) {
      while (stallNanos > 0 && stallToNanos <= nanos) {
        stallFromNanos = stallToNanos + 1 + random.nextLong(2 * stallNanos);
        stallToNanos = stallFromNanos + random.nextLong(2 * stallNanos);
      }
      return nanos >= stallFromNanos ? Math.max(nanos, stallToNanos) : nanos;
    }

    /** Returns the share of the link that the transfer has used. */
    double run(int megabit, Duration roundTrip, Duration duration) {
      long endNanos = nowNanos + duration.toNanos();
      long bytes = 0;
      longestQueueNanos = 0;
      while (nowNanos < endNanos) {
        while (window.hasRoom()) {
          CongestionWindow.Piece piece =
              window.sent(Math.max(valueBytes, window.pieceBytes()), nowNanos);
          freeNanos = Math.max(freeNanos, nowNanos) + piece.bytes() * 8_000L / megabit;
          flights.add(new Flight(piece, afterStall(freeNanos + roundTrip.toNanos())));
        }
        longestQueueNanos = Math.max(longestQueueNanos, freeNanos - nowNanos);
        Flight next = flights.remove();
        nowNanos = Math.max(nowNanos, next.answerNanos);
        window.answered(next.piece, nowNanos);
        bytes += next.piece.bytes();
      }
      return bytes * 8_000.0 / megabit / duration.toNanos();
    }
  }

  @ParameterizedTest
  @CsvSource({"100,1", "100,150", "100,300", "1000,1", "1000,150", "1000,300"})
  void a_transfer_fills_the_link_and_keeps_the_queue_short(int megabit, int millis) {
    Path path = new Path();
    path.run(megabit, ofMillis(millis), ofSeconds(5));

    assertThat(path.run(megabit, ofMillis(millis), ofSeconds(20))).isGreaterThan(0.9);
    assertThat(path.longestQueueNanos).isLessThan(ofMillis(Math.max(5, millis)).toNanos());
  }

  @ParameterizedTest
  @CsvSource({"100,1,2", "100,1,10", "1000,1,2", "1000,1,10", "100,150,30", "1000,150,30"})
  void a_transfer_fills_the_link_to_a_receiver_that_stalls_half_the_time(
      int megabit, int millis, int stallMillis) {
    Path path = new Path();
    path.stallNanos = ofMillis(stallMillis).toNanos();
    path.run(megabit, ofMillis(millis), ofSeconds(5));

    assertThat(path.run(megabit, ofMillis(millis), ofSeconds(20))).isGreaterThan(0.7);
  }

  @Test
  void at_most_three_large_values_wait_for_a_short_narrow_link() {
    Path path = new Path();
    path.valueBytes = 10_000;
    Duration roundTrip = Duration.ofNanos(1_400_000);
    path.run(100, roundTrip, ofSeconds(5));

    assertThat(path.run(100, roundTrip, ofSeconds(20))).isGreaterThan(0.9);
    assertThat(path.longestQueueNanos).isLessThanOrEqualTo(3 * 800_000);
  }

  @Test
  void a_transfer_recovers_when_the_path_becomes_longer() {
    Path path = new Path();
    path.run(100, ofMillis(1), ofSeconds(5));
    path.run(100, ofMillis(150), ofSeconds(5));

    assertThat(path.run(100, ofMillis(150), ofSeconds(20))).isGreaterThan(0.9);
  }

  @ParameterizedTest
  @CsvSource({"100,1,10", "100,1,40", "1000,1,20", "100,150,400"})
  void slow_first_answers_leave_no_lasting_queue(int megabit, int millis, int firstMillis) {
    Path path = new Path();
    path.run(megabit, ofMillis(firstMillis), ofMillis(10L * firstMillis));
    path.run(megabit, ofMillis(millis), ofMillis(40L * firstMillis));

    assertThat(path.run(megabit, ofMillis(millis), ofSeconds(20))).isGreaterThan(0.9);
    assertThat(path.longestQueueNanos).isLessThan(ofMillis(Math.max(5, millis)).toNanos());
  }

  @ParameterizedTest
  @CsvSource({"150,10,20,150", "1,2,5,5"})
  void the_queue_shrinks_when_the_link_becomes_narrower(
      int millis, int settlingSeconds, int measuredSeconds, int maxQueueMillis) {
    Path path = new Path();
    path.run(1_000, ofMillis(millis), ofSeconds(5));
    path.run(100, ofMillis(millis), ofSeconds(settlingSeconds));

    assertThat(path.run(100, ofMillis(millis), ofSeconds(measuredSeconds))).isGreaterThan(0.9);
    assertThat(path.longestQueueNanos).isLessThan(ofMillis(maxQueueMillis).toNanos());
  }

  @Test
  void one_stall_of_a_distant_receiver_does_not_shrink_the_window() {
    Path path = new Path();
    path.run(1_000, ofMillis(150), ofSeconds(5));
    long before = path.window.limitBytes();

    Flight late = path.flights.removeLast();
    path.window.answered(late.piece, late.answerNanos + ofMillis(40).toNanos());

    assertThat(path.window.limitBytes()).isGreaterThan(before * 95 / 100);
  }

  @Test
  void a_slow_phase_of_a_near_receiver_does_not_empty_the_window() {
    Path path = new Path();
    path.run(1_000, ofMillis(1), ofSeconds(5));

    path.run(1_000, ofMillis(10), ofMillis(30));

    assertThat(path.window.limitBytes()).as("one round trip of the link").isGreaterThan(125_000);
  }

  @Test
  void the_queue_shrinks_soon_after_the_last_stall() {
    Path path = new Path();
    path.stallNanos = ofMillis(20).toNanos();
    path.run(1_000, ofMillis(1), ofSeconds(5));
    path.stallNanos = 0;
    path.run(1_000, ofMillis(1), ofMillis(120));

    path.run(1_000, ofMillis(1), ofMillis(50));

    assertThat(path.longestQueueNanos).isLessThan(ofMillis(4).toNanos());
  }

  @Test
  void a_crowded_queue_leaves_the_smallest_window() {
    CongestionWindow window = new CongestionWindow(1 << 20);
    window.sent(100, 0);
    assertThat(window.hasRoom(true)).isTrue();

    window.sent(CongestionWindow.MIN_BYTES, 0);

    assertThat(window.hasRoom(true)).isFalse();
    assertThat(window.hasRoom(false)).isTrue();
  }

  @Test
  void the_losses_of_one_round_trip_halve_the_limit_once() {
    CongestionWindow window = new CongestionWindow(1 << 20);
    long before = window.limitBytes();
    CongestionWindow.Piece first = window.sent(1_000, 0);
    CongestionWindow.Piece second = window.sent(1_000, 0);
    window.lost(first);
    window.lost(second);

    assertThat(window.limitBytes()).isEqualTo(before / 2);
    assertThat(window.flyingBytes()).isZero();
  }

  @Test
  void a_full_window_has_no_room_even_if_the_queue_is_not_crowded() {
    CongestionWindow window = new CongestionWindow(1 << 20);
    assertThat(window.hasRoom(false)).isTrue();
    window.sent((int) window.limitBytes(), 0);
    assertThat(window.hasRoom(false)).isFalse();
  }
}
