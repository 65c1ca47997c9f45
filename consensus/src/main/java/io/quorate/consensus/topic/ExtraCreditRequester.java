package io.quorate.consensus.topic;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import java.util.LinkedHashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Requests extra credits for subscriptions whose default credits hold them back. A slow subscriber
 * gets none, since it would only hold more messages that a crash repeats. Thread-safe.
 */
final class ExtraCreditRequester {
  private static final Logger log = LoggerFactory.getLogger(ExtraCreditRequester.class);
  private static final int CREDITS = SubscribeOptions.defaults().credits();
  private static final int MAX_WATCHED = 65_536;

  /** The deliveries may take five times this part of the memory for data. */
  private static final int PART_OF_MEMORY = 80;

  /** A subscriber is fast if it settles this many deliveries, in long runs, within the period. */
  private static final int FAST_DELIVERIES = 4 * CREDITS;

  private static final int LONG_RUN = CREDITS / 4;
  private static final long PERIOD_NANOS = 2_000_000_000;
  private static final long RETRY_NANOS = 60_000_000_000L;

  private record Key(String session, long subscription) {}

  /** The deliveries settled since a time, which is in the future after a request. */
  private record Count(long sinceNanos, int deliveries) {}

  private final Clock clock;
  private final int bytes;
  private final Map<Key, Count> watched = new LinkedHashMap<>();

  ExtraCreditRequester(Environment environment) {
    this.clock = environment.clock();
    this.bytes =
        (int)
            Math.max(
                1,
                Math.min(
                    BrokerCommand.ReadAhead.MAX_BYTES,
                    MemoryBudget.of(environment).limitBytes() / PART_OF_MEMORY));
  }

  /** Inspects a command on its way to {@code broker}. */
  void observe(BrokerCommand command, BrokerConnection broker) {
    if (command instanceof BrokerCommand.Subscribe wish && wish.credits() == CREDITS) {
      watch(new Key(wish.session(), wish.subscription()));
    } else if (command instanceof BrokerCommand.Unsubscribe end) {
      remove(new Key(end.session(), end.subscription()));
    } else if (command instanceof BrokerCommand.Settle settle) {
      for (BrokerCommand.Settlement run : settle.settlements()) {
        Key key = new Key(settle.session(), run.subscription());
        if (run.count() >= LONG_RUN && hasProvedFast(key, run.count())) {
          request(key, broker);
        }
      }
    }
  }

  private void request(Key key, BrokerConnection broker) {
    broker
        .submit(new BrokerCommand.ReadAhead(key.session, key.subscription, bytes))
        .whenComplete((done, failure) -> {
          if (failure == null) {
            remove(key);
          } else {
            log.debug("no extra credits yet subscription={}", key.subscription, failure);
          }
        });
  }

  private synchronized void watch(Key key) {
    watched.put(key, new Count(clock.monotonicNanos(), 0));
    if (watched.size() > MAX_WATCHED) {
      watched.remove(watched.keySet().iterator().next());
    }
  }

  private synchronized void remove(Key key) {
    watched.remove(key);
  }

  private synchronized boolean hasProvedFast(Key key, int settled) {
    Count before = watched.get(key);
    long nowNanos = clock.monotonicNanos();
    if (before == null || nowNanos - before.sinceNanos < 0) {
      return false;
    }
    Count count =
        nowNanos - before.sinceNanos > PERIOD_NANOS
            ? new Count(nowNanos, settled)
            : new Count(before.sinceNanos, before.deliveries + settled);
    boolean isFast = count.deliveries >= FAST_DELIVERIES;
    watched.put(key, isFast ? new Count(nowNanos + RETRY_NANOS, 0) : count);
    return isFast;
  }
}
