package io.quorate.replication.calls;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.LongSummaryStatistics;
import java.util.Queue;
import java.util.function.Supplier;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks in simulated time that the admission limit slows a caller to the speed of its store. */
class StoreBackpressureTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(2);
  private static final int WRITES = 10_000;

  @ParameterizedTest
  @ValueSource(ints = {50, 300, 3_000})
  void no_write_of_a_plain_loop_reaches_its_deadline(int writesPerSecond) {
    SerialStore store = new SerialStore(writesPerSecond);

    for (int i = 0; i < WRITES; i++) {
      store.put();
    }
    store.drain();

    assertThat(store.latencyNanos.getCount()).isEqualTo(WRITES);
    assertThat(Duration.ofNanos(store.latencyNanos.getMax()))
        .as("the highest latency")
        .isLessThan(TIMEOUT);
  }

  /**
   * A store that completes one write at a time. A waiting caller polls the clock, so each reading
   * by the caller completes a write. No time passes for a caller that does not wait.
   */
  private static final class SerialStore implements Clock {
    private final Queue<Long> admittedAtNanos = new ArrayDeque<>();
    private final LongSummaryStatistics latencyNanos = new LongSummaryStatistics();
    private final long nanosPerWrite;
    private final StoreAdmissionLimiter admission;
    private long nowNanos;
    private boolean inEventLoop;

    SerialStore(int writesPerSecond) {
      nanosPerWrite = Duration.ofSeconds(1).toNanos() / writesPerSecond;
      admission = new StoreAdmissionLimiter(environment(), WRITES);
    }

    void put() {
      if (!admission.enter(TIMEOUT.toNanos(), 100).isRefused()) {
        admittedAtNanos.add(nowNanos);
      }
    }

    void drain() {
      while (!admittedAtNanos.isEmpty()) {
        completeOldest();
      }
    }

    private void completeOldest() {
      nowNanos += nanosPerWrite;
      long tookNanos = nowNanos - admittedAtNanos.remove();
      latencyNanos.accept(tookNanos);
      inEventLoop = true;
      admission.leave(true, 100, tookNanos);
      inEventLoop = false;
    }

    @Override
    public long monotonicNanos() {
      if (!inEventLoop && !admittedAtNanos.isEmpty()) {
        completeOldest();
      }
      return nowNanos;
    }

    @Override
    public long wallMillis() {
      return Duration.ofNanos(nowNanos).toMillis();
    }

    private Environment environment() {
      return (Environment)
          Proxy.newProxyInstance(
              Environment.class.getClassLoader(),
              new Class<?>[] {Environment.class},
              (proxy, method, arguments) ->
                  switch (method.getName()) {
                    case "clock" -> this;
                    case "shared" -> ((Supplier<?>) arguments[1]).get();
                    case "inEventLoop" -> inEventLoop;
                    default -> throw new UnsupportedOperationException(method.getName());
                  });
    }
  }
}
