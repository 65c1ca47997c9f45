package io.quorate.core.pubsub.host;

import io.quorate.core.Metrics;
import io.quorate.core.Registration;
import io.quorate.core.pubsub.DeadLetterLog;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.GroupStatus;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Reports the backlog of a broker's topics as gauges: {@code topic_group_lag} for each group,
 * {@code topic_dead_letters} for each dead-letter topic, and {@code topic_scheduled_messages} for
 * each topic that has had messages for later. Also logs the new dead letters. Thread-safe.
 */
public final class GroupLagGauges implements Registration {
  /** The interval at which the owner of a broker should report. */
  public static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** The topics to report. */
  public static final TopicPattern ALL = TopicPattern.of("**");

  private static final String LAG = "topic_group_lag";
  private static final String DEAD = "topic_dead_letters";
  private static final String SCHEDULED = "topic_scheduled_messages";

  private static final long MAX_LETTER_AGE_MILLIS = TimeUnit.MINUTES.toMillis(1);

  private final DeadLetterLog letters = new DeadLetterLog();
  private final Metrics metrics;
  private final String broker;

  /** The gauges by their name and labels. */
  private final SortedMap<String, Gauge> gauges = new TreeMap<>();

  private boolean closed;

  private record Gauge(String name, String[] labels, AtomicLong value) {}

  /** Creates the gauges for {@code broker}, whose name becomes a label. */
  public GroupLagGauges(Metrics metrics, String broker) {
    this.metrics = metrics;
    this.broker = broker;
    metrics.describe(LAG, "Messages that a group of subscribers has not settled yet.");
    metrics.describe(DEAD, "Dead letters that wait for an operator.");
    metrics.describe(SCHEDULED, "Messages that wait for their delivery time.");
  }

  /** Updates the gauges. Call this on the thread that owns {@code core}. */
  public void tell(BrokerCore core) {
    for (BrokerCore.NewLetter each : core.takeNewLetters()) {
      // Older letters come from the replay of a log.
      if (core.nowMillis() - each.atMillis() < MAX_LETTER_AGE_MILLIS) {
        letters.stored(each.topic(), each.reason(), each.atMillis());
      }
    }
    tell(core.topics(ALL), core.scheduledMessages());
  }

  /** Updates the gauges of a broker without messages for later; {@code topics} are all topics. */
  public void tell(List<TopicStatus> topics) {
    tell(topics, new TreeMap<>());
  }

  private synchronized void tell(List<TopicStatus> topics, SortedMap<String, Long> scheduled) {
    if (closed) {
      return;
    }
    SortedMap<String, Gauge> gone = new TreeMap<>(gauges);
    for (TopicStatus status : topics) {
      for (Map.Entry<String, GroupStatus> group : status.groups().entrySet()) {
        String[] labels = {"broker", broker, "topic", status.topic(), "group", group.getKey()};
        gone.remove(set(LAG, group.getValue().lag(), labels));
      }
    }
    DeadLetters.waiting(topics)
        .forEach((topic, count) -> gone.remove(set(DEAD, count, "broker", broker, "topic", topic)));
    scheduled.forEach(
        (topic, count) -> gone.remove(set(SCHEDULED, count, "broker", broker, "topic", topic)));
    gone.keySet().forEach(this::remove);
  }

  /** Removes the gauges, since the broker has closed. */
  @Override
  public synchronized void close() {
    tell(List.of());
    closed = true;
  }

  /** Sets a gauge, which may be new; returns its key. */
  private String set(String name, long value, String... labels) {
    String key = name + " " + String.join(" ", labels);
    if (!gauges.containsKey(key)) {
      Gauge made = new Gauge(name, labels, new AtomicLong());
      metrics.gauge(name, made.value()::get, labels);
      gauges.put(key, made);
    }
    gauges.get(key).value().set(value);
    return key;
  }

  private void remove(String key) {
    Gauge gauge = gauges.remove(key);
    metrics.remove(gauge.name(), gauge.labels());
  }
}
