package io.quorate.kafka;

import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The offset at which the consumer reads a partition: after the newest fetched message, or back at
 * messages whose content is no longer in memory. Guarded by the shelf.
 */
final class FetchPosition {
  /** Reading past this many messages is cheaper than a seek, which discards a fetch. */
  private static final int NEAR = 100;

  /** Messages to fetch again, by offset; all before {@link #next}. */
  private final TreeMap<Long, UnsettledMessageBuffer.Item> absent = new TreeMap<>();

  /** The offset of the next new message; -1 before the first. */
  private long next = -1;

  /** The offset after the last message that the consumer has returned. */
  private long position = -1;

  /** True if the consumer reads before {@link #next}. */
  private boolean rereads;

  long next() {
    return next;
  }

  boolean hasAbsent() {
    return !absent.isEmpty();
  }

  /** The content of {@code item} has to be fetched again. */
  void addAbsent(UnsettledMessageBuffer.Item item) {
    absent.put(item.offset, item);
  }

  /**
   * Returns whether the message of {@code offset}, which the consumer returns now, was returned
   * before.
   */
  boolean isKnown(long offset) {
    return rereads && offset < next;
  }

  /** The consumer has returned a new message. */
  void advance(long offset) {
    position = offset + 1;
    next = position;
  }

  /**
   * Records that the consumer has returned a known message. Returns the item that waits for that
   * message, or null.
   */
  UnsettledMessageBuffer.Item reread(long offset) {
    position = offset + 1;
    return absent.get(offset);
  }

  void removeAbsent(UnsettledMessageBuffer.Item item) {
    absent.remove(item.offset);
  }

  /** Removes the items between the last message and {@code offset}: Kafka has compacted them. */
  List<UnsettledMessageBuffer.Item> takeCompacted(long offset) {
    return position < offset ? take(position, offset) : List.of();
  }

  private List<UnsettledMessageBuffer.Item> take(long from, long to) {
    SortedMap<Long, UnsettledMessageBuffer.Item> range = absent.subMap(from, to);
    List<UnsettledMessageBuffer.Item> items = List.copyOf(range.values());
    range.clear();
    return items;
  }

  /** The new position that the consumer needs; -1 if it can go on where it is. */
  long seek() {
    long target = position;
    if (!absent.isEmpty()) {
      long first = absent.firstKey();
      rereads = true;
      target = first < position || first > position + NEAR ? first : position;
    } else if (rereads) {
      rereads = false;
      target = next;
    }
    boolean moves = target != position;
    position = target;
    return moves ? target : -1;
  }

  /** Kafka's first message is at {@code to}; returns the items that it no longer has. */
  List<UnsettledMessageBuffer.Item> jump(long to) {
    position = to;
    next = Math.max(next, to);
    return take(0, to);
  }

  /** The consumer is at {@code offset}, and offsets between hold no messages. */
  void pass(long offset) {
    if (!rereads && offset > next) {
      position = offset;
      next = offset;
    }
  }
}
