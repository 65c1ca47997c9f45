package io.quorate.consensus.coordination;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.argument.Text;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/**
 * The limits that one {@link Coordination} has open. A name and a period have one driver, which
 * announces the number of permits of the latest call that has not been closed. Thread-safe.
 */
final class OpenLimits {
  private static final Duration MIN_PERIOD = Duration.ofMillis(100);
  private static final Duration MAX_PERIOD = Duration.ofDays(365);

  /** A driver with its users. */
  private static final class Entry {
    private final SharedLimitDriver driver;

    /** The open objects by their number; the latest call is last. */
    private final Map<Long, SharedLimit> limits = new LinkedHashMap<>();

    /** For each of these numbers, the calls that have not been closed. */
    private final Map<Long, Long> users = new TreeMap<>();

    private long named;

    Entry(SharedLimitDriver driver, long named) {
      this.driver = driver;
      this.named = named;
    }

    void name(long permits) {
      if (named != permits) {
        named = permits;
        driver.name(permits);
      }
    }
  }

  private final ConsistentStore<byte[], byte[]> all;
  private final RandomGenerator random;

  /** By the prefix of their keys. */
  private final Map<String, Entry> entries = new TreeMap<>();

  /** Includes closed drivers that are still returning their permits. */
  private final Set<SharedLimitDriver> drivers = new LinkedHashSet<>();

  OpenLimits(ConsistentStore<byte[], byte[]> all) {
    this.all = all;
    this.random = all.environment().random("limit");
  }

  SharedLimit open(String name, long permits, Duration period) {
    Text.requireName("limit", name);
    ArgumentBounds.requireAtLeast("permits", permits, 1);
    if (period.compareTo(MIN_PERIOD) < 0 || period.compareTo(MAX_PERIOD) > 0) {
      throw new IllegalArgumentException(
          "period must be " + MIN_PERIOD + " to " + MAX_PERIOD + ", was " + period);
    }
    String prefix = "limit/" + name + "/" + period + "/";
    synchronized (this) {
      Entry entry = entries.get(prefix);
      if (entry == null || entry.driver.isClosed()) {
        entry = new Entry(newDriver(prefix, permits, period), permits);
        entries.put(prefix, entry);
      }
      return join(prefix, entry, permits);
    }
  }

  private SharedLimitDriver newDriver(String prefix, long permits, Duration period) {
    Environment environment = all.environment();
    // A simulation repeats the random numbers for a Coordination that is opened again.
    long unique = random.nextLong() + environment.clock().monotonicNanos();
    SharedLimitDriver driver =
        new SharedLimitDriver(
            all.view(prefix.getBytes(StandardCharsets.UTF_8), Codec.STRING, Codec.LONG),
            environment.self() + "-" + Long.toHexString(unique),
            permits,
            period.toNanos());
    drivers.add(driver);
    return driver.begin();
  }

  private SharedLimit join(String prefix, Entry entry, long permits) {
    SharedLimit limit = entry.limits.remove(permits);
    if (limit == null) {
      limit = new SharedLimit(entry.driver, permits, () -> leave(prefix, entry, permits));
    }
    entry.limits.put(permits, limit);
    entry.users.merge(permits, 1L, Long::sum);
    entry.name(permits);
    return limit;
  }

  private synchronized void leave(String prefix, Entry entry, long permits) {
    if (!entry.users.containsKey(permits) || entry.users.merge(permits, -1L, Long::sum) > 0) {
      return;
    }
    entry.users.remove(permits);
    entry.limits.remove(permits).markClosed();
    if (entry.limits.isEmpty()) {
      entries.remove(prefix, entry);
      entry.driver.end().whenComplete((done, failure) -> remove(entry.driver));
    } else {
      List<Long> numbers = new ArrayList<>(entry.limits.keySet());
      entry.name(numbers.get(numbers.size() - 1));
      entry.driver.refuseClosedCallers();
    }
  }

  private synchronized void remove(SharedLimitDriver driver) {
    drivers.remove(driver);
  }

  /** Closes all limits; completes when their unused permits are free, or after a short wait. */
  CompletableFuture<Void> end() {
    List<SharedLimitDriver> last;
    synchronized (this) {
      last = List.copyOf(drivers);
    }
    return FutureCombinators.each(last, SharedLimitDriver::end);
  }
}
