package io.quorate.replication.parameters.node;

import io.quorate.replication.parameters.core.ParameterRequest;
import java.util.Map;
import java.util.TreeMap;

/**
 * Sizes the parts in which one node copies slots from this one, so that they do not hold up other
 * messages on a narrow link. That node requests a part when it has received the last one, so the
 * time until its request is a round trip. Not thread-safe.
 */
final class SlotPartSizer {
  private static final int MIN_BYTES = 8 << 10;
  private static final int MAX_BYTES = 512 << 10;

  /** The delay that one part may add to the shortest round trip. Several slots can add more. */
  private static final long QUEUE_NANOS = 100_000_000;

  /** The link may have changed after this time without a part. */
  private static final long VALID_NANOS = 5_000_000_000L;

  private record Part(int bytes, long sentNanos) {}

  private final Map<Integer, Part> lastOfSlot = new TreeMap<>();
  private int bytes = MIN_BYTES;
  private long shortestNanos = Long.MAX_VALUE;
  private long usedNanos;

  /** The size of the answer to a request that has arrived at {@code askedNanos}. */
  int next(ParameterRequest.Copy request, long askedNanos) {
    Part last = lastOfSlot.remove(request.slot());
    if (last != null && request.from() > 0) {
      long nanos = askedNanos - last.sentNanos;
      shortestNanos = Math.min(shortestNanos, nanos);
      if (nanos - shortestNanos < QUEUE_NANOS) {
        bytes = Math.min(MAX_BYTES, 2 * last.bytes);
      } else if (askedNanos - usedNanos - shortestNanos >= QUEUE_NANOS) {
        // A request may wait behind those of other slots in its node's budget. The link is slow
        // only if the request is also late after the last part of any slot.
        bytes = Math.max(MIN_BYTES, last.bytes / 2);
      }
    }
    return bytes;
  }

  /** Records that the answer has left. */
  void sent(int slot, long nowNanos) {
    lastOfSlot.put(slot, new Part(bytes, nowNanos));
    usedNanos = nowNanos;
  }

  boolean isOutdated(long nowNanos) {
    return nowNanos - usedNanos > VALID_NANOS;
  }
}
