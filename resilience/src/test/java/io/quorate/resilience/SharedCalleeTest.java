package io.quorate.resilience;

import static io.quorate.resilience.Breakers.MILLI;
import static io.quorate.resilience.Breakers.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Adaptive limits of one or several clients, which call one callee at random times. After a minute
 * the callee changes. It has a number of slots and a queue.
 */
@Tag("slow")
class SharedCalleeTest {
  private static final long CHANGE = 60 * SECOND;
  private static final int UNLIMITED = 1_000_000;

  /** A call that arrives at a client, or has been answered if it has a permit. */
  private record Event(long nanos, long order, int client, long permit, long sentNanos) {}

  private final SplittableRandom random = new SplittableRandom(1);
  private final PriorityQueue<Event> events =
      new PriorityQueue<>(Comparator.comparingLong(Event::nanos).thenComparingLong(Event::order));
  private final ArrayDeque<Event> queue = new ArrayDeque<>();
  private long order;
  private int busy;

  // Counted from 10 s after the change.
  private int sent;
  private int refused;
  private int answered;
  private long latencyNanos;

  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      useHeadersInDisplayName = false,
      value = {
        // case, clients, calls/s, slots, service ms, over s, at most refused % and mean ms
        "half of the capacity lost           |  1 | 1500 | 40 | 20 | 20 |  20 |   0 | 35 |  40",
        "the same, with eight clients        |  8 | 1500 | 40 | 20 | 20 |  20 |   0 | 37 |  80",
        "a tenth too little capacity         |  8 | 1500 | 40 | 27 | 20 |  20 |   0 | 15 |  80",
        "twice as slow, with a queue         |  1 | 1500 | 40 | 40 | 20 |  40 |   0 | 36 |  70",
        "the same, with eight clients        |  8 | 1500 | 40 | 40 | 20 |  40 |   0 | 46 | 100",
        "slower at once, without a queue     |  1 | 1000 |  0 |  0 | 10 | 500 |   0 |  2 | 501",
        "the same, with eight clients        |  8 | 1000 |  0 |  0 | 10 | 500 |   0 |  2 | 501",
        "slower within 10 s, without a queue |  1 | 1000 |  0 |  0 | 10 | 500 |  10 |  2 | 501",
        "the same, with eight clients        |  8 | 1000 |  0 |  0 | 10 | 500 |  10 |  3 | 501",
        "slower within a minute              |  8 | 1000 |  0 |  0 | 10 | 500 |  60 |  5 | 501",
        "rare calls, slower at once          |  1 |    3 |  0 |  0 | 10 | 500 |   0 |  0 | 501",
      })
  void it_protects_a_callee_with_a_queue_and_admits_the_usual_calls_to_others(
      String name,
      int clients,
      double perSecond,
      int slotsBefore,
      int slotsAfter,
      double millisBefore,
      double millisAfter,
      int rampSeconds,
      int maxRefusedPercent,
      int maxMeanMillis) {
    AdaptiveLimit[] limits = new AdaptiveLimit[clients];
    for (int i = 0; i < clients; i++) {
      limits[i] = AdaptiveLimit.of(name, AdaptiveLimit.Options.defaults(), 0);
      arrive(i, 0, perSecond / clients);
    }
    for (Event event = events.poll(); event.nanos < 3 * CHANGE; event = events.poll()) {
      long nowNanos = event.nanos;
      if (event.permit > 0) {
        busy--;
        limits[event.client].release(event.permit, Outcome.SUCCESS, nowNanos);
        count(event);
      } else {
        arrive(event.client, nowNanos, perSecond / clients);
        long permit = limits[event.client].tryAcquire(nowNanos);
        sent += isCounted(nowNanos) ? 1 : 0;
        if (permit > 0) {
          queue.add(new Event(nowNanos, order, event.client, permit, nowNanos));
        } else {
          refused += isCounted(nowNanos) ? 1 : 0;
        }
      }
      int slots = nowNanos < CHANGE ? slotsBefore : slotsAfter;
      double progress = Math.min(1, (nowNanos - CHANGE) / (rampSeconds * 1e9 + 1));
      double millis = millisBefore + (millisAfter - millisBefore) * Math.max(0, progress);
      while (!queue.isEmpty() && busy < (slots == 0 ? UNLIMITED : slots)) {
        Event next = queue.poll();
        long doneNanos = nowNanos + (long) (millis * MILLI);
        events.add(new Event(doneNanos, order++, next.client, next.permit, next.nanos));
        busy++;
      }
    }

    assertThat(100.0 * refused / sent).as("refused %%").isLessThanOrEqualTo(maxRefusedPercent);
    assertThat((double) latencyNanos / answered / MILLI)
        .as("mean latency in ms, with %.1f %% refused", 100.0 * refused / sent)
        .isLessThan(maxMeanMillis);
  }

  private void arrive(int client, long nowNanos, double perSecond) {
    double seconds = -Math.log(1 - random.nextDouble()) / perSecond;
    events.add(new Event(nowNanos + (long) (seconds * SECOND), order++, client, 0, 0));
  }

  private static boolean isCounted(long nanos) {
    return nanos >= CHANGE + 10 * SECOND;
  }

  private void count(Event answer) {
    if (isCounted(answer.nanos)) {
      answered++;
      latencyNanos += answer.nanos - answer.sentNanos;
    }
  }
}
