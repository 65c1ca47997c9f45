package io.quorate.resilience;

import static io.quorate.resilience.Breakers.MILLI;
import static io.quorate.resilience.Breakers.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A limit against a simulated server with slots and a queue. */
class AdaptiveLimitTest {
  private static final AdaptiveLimit.Options OPTIONS = AdaptiveLimit.Options.defaults();

  /** A server that serves {@code slots} calls at once, each for {@code serviceNanos}. */
  private static final class Server {
    final AdaptiveLimit limit;
    int slots;
    LongSupplier serviceNanos;
    Outcome outcome = Outcome.SUCCESS;
    long nowNanos;
    int refused;
    int served;
    private final PriorityQueue<long[]> busy =
        new PriorityQueue<>((a, b) -> Long.compare(a[0], b[0]));
    private final ArrayDeque<Long> queue = new ArrayDeque<>();

    Server(AdaptiveLimit limit, int slots, long serviceNanos) {
      this(limit, slots, () -> serviceNanos);
    }

    Server(AdaptiveLimit limit, int slots, LongSupplier serviceNanos) {
      this.limit = limit;
      this.slots = slots;
      this.serviceNanos = serviceNanos;
    }

    /** Offers a call every {@code everyNanos}, for {@code nanos}. */
    void offer(long everyNanos, long nanos) {
      long until = nowNanos + nanos;
      for (; nowNanos < until; nowNanos += everyNanos) {
        while (!busy.isEmpty() && busy.peek()[0] <= nowNanos) {
          long[] done = busy.poll();
          limit.release(done[1], outcome, done[0]);
          served++;
          if (!queue.isEmpty() && busy.size() < slots) {
            busy.add(new long[] {done[0] + serviceNanos.getAsLong(), queue.poll()});
          }
        }
        long token = limit.tryAcquire(nowNanos);
        if (token <= 0) {
          refused++;
        } else if (busy.size() < slots) {
          busy.add(new long[] {nowNanos + serviceNanos.getAsLong(), token});
        } else {
          queue.add(token);
        }
      }
    }
  }

  @Test
  void it_finds_the_capacity_of_an_overloaded_server_and_keeps_it_busy() {
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 40, 20 * MILLI);
    server.offer(MILLI / 4, 20 * SECOND);
    server.served = 0;

    server.offer(MILLI / 4, 100 * SECOND);

    // 40 slots of 20 ms serve 2,000 calls a second; 4,000 are offered.
    assertThat(server.limit.stats().limit()).isBetween(36, 90);
    assertThat(server.served).as("at least 95 % of what it can do").isGreaterThan(190_000);
  }

  @Test
  void the_baseline_does_not_creep_up_under_a_standing_queue() {
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 40, 20 * MILLI);
    server.offer(MILLI / 4, 60 * SECOND);
    int after1Minute = server.limit.stats().limit();

    server.offer(MILLI / 4, 600 * SECOND);

    assertThat(server.limit.stats().limit()).isBetween(after1Minute / 2, after1Minute * 2);
    assertThat(server.limit.stats().baselineNanos()).isBetween(19 * MILLI, 25 * MILLI);
  }

  @Test
  void a_limit_that_is_not_used_does_not_grow() {
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 1000, 20 * MILLI);

    server.offer(10 * MILLI, 60 * SECOND);

    assertThat(server.limit.stats().limit()).as("2 in use at once").isEqualTo(20);
    server.offer(MILLI, 60 * SECOND);
    assertThat(server.limit.stats().limit()).as("20 in use: grows").isGreaterThan(30);
  }

  @Test
  void it_shrinks_while_calls_time_out_and_recovers() {
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 40, 20 * MILLI);
    server.offer(MILLI, 10 * SECOND);
    server.outcome = Outcome.FAILURE;
    server.serviceNanos = () -> SECOND;

    server.offer(MILLI, 60 * SECOND);

    assertThat(server.limit.stats().limit()).isLessThan(5);
    server.outcome = Outcome.SUCCESS;
    server.serviceNanos = () -> 20 * MILLI;
    server.offer(MILLI, 10 * SECOND);
    assertThat(server.limit.stats().limit()).isGreaterThan(20);
  }

  /** One answer in {@code every} takes {@code slowMillis}, the others 10 ms. */
  private static LongSupplier mixed(int every, long slowMillis) {
    SplittableRandom random = new SplittableRandom(1);
    return () -> random.nextInt(every) == 0 ? slowMillis * MILLI : 10 * MILLI;
  }

  @ParameterizedTest
  @CsvSource({"10,200", "100,1000", "2,50", "1000,5000"})
  void answers_that_differ_in_duration_do_not_shrink_it(int every, long slowMillis) {
    LongSupplier service = mixed(every, slowMillis);
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 10_000, service);
    server.offer(MILLI / 2, 10 * SECOND);
    server.refused = 0;

    server.offer(MILLI / 2, 100 * SECOND);

    assertThat(server.refused).as("of 200,000").isLessThan(2000);
  }

  @Test
  void answers_that_differ_in_duration_do_not_hide_an_overload() {
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 40, mixed(10, 200));
    server.offer(MILLI / 4, 100 * SECOND);

    // 40 slots serve 1,380 calls a second; 4,000 are offered.
    assertThat(server.limit.stats().limit()).isBetween(10, 120);
    assertThat(server.served).isGreaterThan(115_000);
  }

  @Test
  void failures_as_quick_as_good_answers_are_no_sign_of_overload() {
    AdaptiveLimit limit = AdaptiveLimit.of("l", OPTIONS, 0);
    Server server = new Server(limit, 1000, 5 * MILLI);
    server.offer(MILLI / 8, 10 * SECOND);
    int before = limit.stats().limit();

    server.outcome = Outcome.FAILURE;
    server.offer(MILLI / 8, 10 * SECOND);

    assertThat(limit.stats().limit()).isEqualTo(before);
  }

  @Test
  void a_callee_that_is_slower_for_other_reasons_than_load_gets_its_calls_again() {
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 10_000, mixed(2, 30));
    server.offer(MILLI, 20 * SECOND);
    server.serviceNanos = mixed(2, 400);
    server.offer(MILLI, 10 * SECOND);
    server.refused = 0;

    server.offer(MILLI, 10 * SECOND);

    assertThat(server.refused).as("of 10,000").isLessThan(100);
  }

  /** Answers slow from 10 to 500 ms; 1,000 calls/s need 10 and then 500 at once. */
  @ParameterizedTest
  @CsvSource({"0,100", "10,70", "60,70", "600,30"})
  void refusals_are_rare_while_answers_slow_but_not_by_load(int seconds, int refusedPerMille) {
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 10_000, 10 * MILLI);
    server.offer(MILLI, 30 * SECOND);
    server.serviceNanos =
        () -> {
          double progress = (server.nowNanos - 30 * SECOND) / (seconds * 1e9 + 1);
          return (long) ((10 + 490 * Math.min(1, progress)) * MILLI);
        };
    server.refused = 0;

    server.offer(MILLI, (seconds + 60) * SECOND);

    assertThat(server.refused).isLessThan((seconds + 60) * refusedPerMille);
    server.refused = 0;
    server.offer(MILLI, 60 * SECOND);
    assertThat(server.refused).as("of 60,000 once the answers are no slower").isLessThan(1200);
  }

  @Test
  void it_protects_a_server_whose_capacity_falls() {
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 40, 20 * MILLI);
    server.offer(MILLI, 60 * SECOND);
    server.slots = 10;
    server.offer(MILLI, 10 * SECOND);
    server.served = 0;

    server.offer(MILLI, 60 * SECOND);

    // 10 slots serve 500 calls a second; 1,000 are offered.
    assertThat(server.served).isGreaterThan(27_000);
    assertThat(server.limit.stats().limit()).isBetween(8, 30);
  }

  @Test
  void a_server_that_has_become_slower_for_good_is_believed() {
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 40, 2 * MILLI);
    server.offer(MILLI, 5 * SECOND);
    server.serviceNanos = () -> 20 * MILLI;

    server.offer(MILLI, 60 * SECOND);

    assertThat(server.limit.stats().baselineNanos()).isGreaterThan(19 * MILLI);
    assertThat(server.limit.stats().limit()).isGreaterThanOrEqualTo(20);
  }

  @Test
  void a_clock_that_steps_back_does_not_stop_it() {
    Server server = new Server(AdaptiveLimit.of("l", OPTIONS, 0), 40, 20 * MILLI);
    server.offer(MILLI, SECOND);
    server.nowNanos = -3600 * SECOND;
    server.busy.clear();
    int before = server.limit.stats().limit();

    AdaptiveLimit limit = server.limit;
    for (long now = -3600 * SECOND; now < -3590 * SECOND; now += MILLI) {
      long token = limit.tryAcquire(now);
      if (token > 0) {
        limit.release(token, Outcome.FAILURE, now + SECOND);
      }
    }

    assertThat(limit.stats().limit()).as("it goes on reconsidering").isLessThan(before);
  }

  @Test
  void a_permit_given_back_twice_is_free_once() {
    AdaptiveLimit limit =
        AdaptiveLimit.of("l", new AdaptiveLimit.Options(1, 1, 1, 2, Duration.ofSeconds(1)), 0);
    long token = limit.tryAcquire(0);
    limit.release(token, Outcome.SUCCESS, 1);
    limit.release(token, Outcome.SUCCESS, 1);
    assertThat(limit.tryAcquire(1)).isPositive();
    assertThat(limit.tryAcquire(1)).isZero();
    assertThat(limit.stats().inUse()).isEqualTo(1);
  }

  @Test
  void options_that_make_no_sense_are_refused() {
    Duration second = Duration.ofSeconds(1);
    assertThatThrownBy(() -> new AdaptiveLimit.Options(0, 1, 10, 2, second))
        .hasMessageContaining("initial");
    assertThatThrownBy(() -> new AdaptiveLimit.Options(1, 0, 10, 2, second))
        .hasMessageContaining("min");
    assertThatThrownBy(() -> new AdaptiveLimit.Options(5, 5, 4, 2, second))
        .hasMessageContaining("max");
    assertThatThrownBy(() -> new AdaptiveLimit.Options(5, 1, 10, Double.NaN, second))
        .hasMessageContaining("tolerance");
    assertThatThrownBy(() -> new AdaptiveLimit.Options(5, 1, 10, 2, Duration.ZERO))
        .hasMessageContaining("window");
  }
}
