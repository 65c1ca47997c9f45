package io.quorate.core.pubsub.host;

import io.quorate.core.Clock;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Converts between wall time and the time of a broker, which stands still while the broker is down
 * or has no leader. Not thread-safe.
 *
 * <p>A command is applied after it was logged, and the broker's time never runs faster than other
 * clocks. So each command gives an upper bound for the offset between both times, for itself and
 * for all earlier commands; the lowest bound is used. The offsets of this process refer to the
 * monotonic clock, so that a corrected wall clock corrects old times too.
 *
 * <p>The offsets are not part of the broker's state, which older releases must be able to read.
 * Each node stores the offsets that it has observed. To a node that has missed a pause and the time
 * before it, such as a new member, earlier messages seem younger by the length of the pause.
 */
public final class WallTimeConverter {
  private static final int MAX_PAUSES = 1_000;

  /** Smaller differences are delays. */
  private static final long PAUSE_MILLIS = 1_000;

  /** Smaller differences between the two clocks of this node come from rounding. */
  private static final long ROUNDING_MILLIS = 2;

  /**
   * The offsets that a node keeps across restarts.
   *
   * @param term the term of the last command; the last offset holds until the end of this term
   * @param offsets wall time minus the broker's time, by the last time to which each applies
   */
  public record Observed(long term, NavigableMap<Long, Long> offsets) {}

  private final Clock clock;
  private final Consumer<Observed> store;
  private final long startWallMillis;

  /** The offsets that earlier processes have observed. */
  private final TreeMap<Long, Long> earlier = new TreeMap<>();

  private long earlierTerm;

  /** The difference to the monotonic clock, by the last time to which it applies; ascending. */
  private final TreeMap<Long, Long> differences = new TreeMap<>();

  /** Wall time minus monotonic time. */
  private long clocksMillis;

  private long term;

  /** The term, the newest offset and the monotonic time of the last call of {@link #store}. */
  private long storedTerm = -1;

  private long storedOffsetMillis;
  private long storedAtMillis;

  /** Creates a converter that passes its offsets to {@code store} when they have changed. */
  public WallTimeConverter(Clock clock, Consumer<Observed> store) {
    this.clock = clock;
    this.store = store;
    this.startWallMillis = clock.wallMillis();
    this.clocksMillis = startWallMillis - monotonicMillis();
  }

  private long monotonicMillis() {
    return TimeUnit.NANOSECONDS.toMillis(clock.monotonicNanos());
  }

  /** Continues with the offsets of earlier processes. Call this before {@link #applied}. */
  public void restore(Observed observed) {
    earlierTerm = observed.term();
    earlier.putAll(observed.offsets());
  }

  /**
   * Records that the commands of earlier processes end at {@code millis}, for a broker without
   * terms. Returns a term for this process.
   */
  long continueAfter(long millis) {
    Map.Entry<Long, Long> last = earlier.lastEntry();
    if (last == null) {
      // Releases without stored offsets use the wall time of their start.
      earlier.put(millis, 0L);
    } else if (last.getKey() < millis) {
      earlier.put(millis, earlier.remove(last.getKey()));
    }
    return earlierTerm + 1;
  }

  /** Records that a command is being applied that was logged at {@code millis} in {@code term}. */
  public void applied(long term, long millis) {
    long monotonicMillis = monotonicMillis();
    long nowClocksMillis = clock.wallMillis() - monotonicMillis;
    if (Math.abs(nowClocksMillis - clocksMillis) > ROUNDING_MILLIS) {
      clocksMillis = nowClocksMillis;
    }
    this.term = Math.max(term, earlierTerm);
    if (differences.isEmpty() && isReplayed(term, millis)) {
      return;
    }
    long offsetMillis = observe(millis, monotonicMillis - millis) + clocksMillis;
    boolean moved = Math.abs(offsetMillis - storedOffsetMillis) >= PAUSE_MILLIS;
    if (term != storedTerm || moved && monotonicMillis - storedAtMillis >= PAUSE_MILLIS) {
      storedTerm = term;
      storedOffsetMillis = offsetMillis;
      storedAtMillis = monotonicMillis;
      store();
    }
  }

  /** Returns whether an earlier offset applies to a command, and adjusts the end of that offset. */
  private boolean isReplayed(long term, long millis) {
    Map.Entry<Long, Long> last = earlier.lastEntry();
    if (last == null) {
      return false;
    }
    if (millis > last.getKey()) {
      boolean continues = term == earlierTerm && millis + last.getValue() <= startWallMillis;
      if (continues) {
        earlier.put(millis, earlier.remove(last.getKey()));
      }
      return continues;
    }
    if (term > earlierTerm) {
      // A term begins in the last millisecond of its predecessor.
      long offsetMillis = earlier.ceilingEntry(millis).getValue();
      earlier.tailMap(millis).clear();
      earlier.putIfAbsent(millis - 1, offsetMillis);
    }
    return term <= earlierTerm;
  }

  /** Adds an upper bound; returns the newest difference. */
  private long observe(long millis, long difference) {
    Map.Entry<Long, Long> last = differences.lastEntry();
    if (last != null && last.getKey() >= millis && last.getValue() <= difference) {
      if (difference - last.getValue() < PAUSE_MILLIS) {
        return last.getValue();
      }
      // A pause within one millisecond of the broker: new messages must not seem old.
      differences.putIfAbsent(millis - 1, differences.pollLastEntry().getValue());
      last = differences.lastEntry();
    }
    while (last != null && last.getValue() >= difference) {
      differences.pollLastEntry();
      last = differences.lastEntry();
    }
    if (last != null && difference - last.getValue() < PAUSE_MILLIS) {
      differences.pollLastEntry();
      difference = last.getValue();
    }
    differences.put(millis, difference);
    if (differences.size() > MAX_PAUSES) {
      differences.pollFirstEntry();
    }
    return difference;
  }

  /** Stores the offsets. Call this before a snapshot, whose commands will not be replayed. */
  public void store() {
    store.accept(new Observed(Math.max(term, earlierTerm), offsets()));
  }

  private TreeMap<Long, Long> offsets() {
    TreeMap<Long, Long> all = new TreeMap<>(earlier);
    differences.forEach((last, difference) -> all.putIfAbsent(last, difference + clocksMillis));
    while (all.size() > MAX_PAUSES) {
      all.pollFirstEntry();
    }
    return all;
  }

  /** The wall time for the broker's time {@code millis}, in milliseconds since 1970. */
  public long wallMillis(long millis) {
    Map.Entry<Long, Long> old = earlier.ceilingEntry(millis);
    if (old != null) {
      return millis + old.getValue();
    }
    Map.Entry<Long, Long> known = differences.ceilingEntry(millis);
    if (known == null) {
      known = differences.lastEntry();
    }
    return known == null ? clock.wallMillis() : millis + known.getValue() + clocksMillis;
  }

  /** Gives a delivery its wall time: the broker's time means nothing to subscribers. */
  public BrokerEffect withWallTime(BrokerEffect effect) {
    return switch (effect) {
      case BrokerEffect.DeliverRun run -> run.withTimestamp(wallMillis(run.timestampMillis()));
      case BrokerEffect.Deliver one -> one.withTimestamp(wallMillis(one.timestampMillis()));
      case BrokerEffect.Missed _,
          BrokerEffect.Assign _,
          BrokerEffect.Answered _,
          BrokerEffect.Ended _ ->
          effect;
    };
  }

  /** Returns whether {@code command} is a subscription that starts at a point in time. */
  public static boolean startsInTime(BrokerCommand command) {
    return command instanceof BrokerCommand.Subscribe wish
        && wish.start() instanceof StartPosition.Since;
  }

  /**
   * Replaces the age of a subscription that {@linkplain #startsInTime starts in time} by positions,
   * if the broker's time has paused within that age.
   */
  public BrokerCommand.Subscribe locate(BrokerCommand.Subscribe wish, BrokerCore core) {
    long ageMillis = ((StartPosition.Since) wish.start()).age().toMillis();
    long fromWallMillis = clock.wallMillis() - ageMillis;
    TreeMap<Long, Long> offsets = offsets();
    OptionalLong fromMillis = OptionalLong.empty();
    long firstMillis = Long.MIN_VALUE;
    for (Map.Entry<Long, Long> each : offsets.entrySet()) {
      boolean isNewest = each.getKey().equals(offsets.lastKey());
      long millis = fromWallMillis - each.getValue();
      if (millis <= each.getKey() || isNewest) {
        if (millis < firstMillis || !isNewest || differences.isEmpty()) {
          fromMillis = OptionalLong.of(Math.max(firstMillis, millis));
        }
        break;
      }
      firstMillis = each.getKey() + 1;
    }
    return core.startingAt(wish, fromMillis);
  }
}
