package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import java.util.Arrays;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.stream.LongStream;

/**
 * Measures how one step divides into transfers and computation. Uses medians, so that a single slow
 * worker does not determine the result.
 */
final class StepTimeProfile {
  /** The requests of one worker for parameters, and their bytes before the last request. */
  private record Fetches(long firstNanos, long lastNanos, long earlierBytes, long lastBytes) {}

  private final Map<NodeId, Fetches> fetches = new TreeMap<>();

  /** For each lane that has no result yet, the time at which it could begin to compute. */
  private final Map<Place, Long> begun = new TreeMap<>();

  /** The first computation of each worker. Later results may have been held. */
  private final Map<NodeId, Long> computed = new TreeMap<>();

  void fetched(NodeId worker, long bytes, long nowNanos) {
    Fetches last = fetches.getOrDefault(worker, new Fetches(nowNanos, nowNanos, 0, 0));
    fetches.put(
        worker, new Fetches(last.firstNanos, nowNanos, last.earlierBytes + last.lastBytes, bytes));
  }

  void assigned(Place place, long nowNanos) {
    begun.put(place, nowNanos);
  }

  /** Records the first message about a result. */
  void computed(Place place, long nowNanos) {
    Long beganNanos = begun.remove(place);
    Fetches fetched = fetches.get(place.worker());
    if (beganNanos != null && fetched != null) {
      long nanos = Math.min(nowNanos - beganNanos, nowNanos - fetched.lastNanos);
      computed.putIfAbsent(place.worker(), nanos);
    }
  }

  /** The time in which the master's link, shared by all workers, carries {@code bytes}. */
  OptionalLong linkNanos(long bytes) {
    return median(
        fetches.values().stream()
            .filter(of -> of.earlierBytes > 0)
            .mapToDouble(of -> (double) (of.lastNanos - of.firstNanos) / of.earlierBytes)
            .mapToLong(nanosOfAByte -> (long) (nanosOfAByte * bytes / fetches.size())));
  }

  /** The time in which a lane computes a shard. */
  OptionalLong shardNanos() {
    return median(computed.values().stream().mapToLong(Long::longValue));
  }

  private static OptionalLong median(LongStream values) {
    long[] all = values.toArray();
    Arrays.sort(all);
    return all.length == 0 ? OptionalLong.empty() : OptionalLong.of(all[(all.length - 1) / 2]);
  }
}
