package io.quorate.replication.replica;

import io.quorate.core.Metrics;
import io.quorate.replication.local.store.Key;
import java.util.LinkedHashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports values that a replica cannot exchange with others: too large for a message, unreadable,
 * or damaged. Each is logged once and counted; all others are not affected. Owned by one event
 * loop.
 */
public final class SkippedValueReporter {
  private static final Logger log = LoggerFactory.getLogger(SkippedValueReporter.class);
  private static final int MAX_KNOWN = 1_000;

  private final String service;
  private final Metrics.Counter count;
  private final Map<Key, Boolean> known =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<Key, Boolean> eldest) {
          return size() > MAX_KNOWN;
        }
      };

  /** Creates an empty report for the service that exchanges the values. */
  public SkippedValueReporter(Metrics metrics, String service) {
    this.service = service;
    metrics.describe(
        "repair_left_out_total", "Values too large or unreadable for a peer: see the log.");
    this.count = metrics.counter("repair_left_out_total", "service", service);
  }

  /** Reports that the value of {@code key} is not exchanged. */
  public void tell(Key key, String reason) {
    count.increment();
    if (known.putIfAbsent(key, true) == null) {
      log.warn("value skipped service={} key={} reason={}", service, key, reason);
    }
  }
}
