package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Keeps a busy key that is held back from stopping the other messages of its {@link Cursor}.
 *
 * <p>A cursor tracks a limited number of unsettled messages. When it has no room, and one key takes
 * more than its share, the later messages of that key become a <em>backlog</em>: they stay in the
 * log, and the cursor passes over them. Once the key is free, the backlog is read from the log
 * again. Only an upgraded broker has backlogs.
 *
 * <pre>
 * varint keys | (text key | varint from | varint count)*
 * </pre>
 *
 * <p>The share of a key is a sixteenth of the cursor's room.
 */
final class KeyBacklogTable {
  /** The most backlogs, since each one reads the log again. Also the number of shares. */
  private static final int MAX_KEYS = 16;

  /**
   * All messages of a key from the sequence {@code from} up to {@link Cursor#next} are unsettled,
   * and the cursor tracks none of them.
   *
   * @param count of these messages, including those that retention has dropped
   */
  private record Backlog(long from, long count) {}

  private final Cursor cursor;
  private final SortedMap<String, Backlog> backlogs = new TreeMap<>();

  KeyBacklogTable(Cursor cursor) {
    this.cursor = cursor;
  }

  boolean isEmpty() {
    return backlogs.isEmpty();
  }

  boolean has(String key) {
    return !backlogs.isEmpty() && backlogs.containsKey(key);
  }

  /** The lower of {@code sequence} and the start of the first backlog. */
  long floor(long sequence) {
    return backlogs.isEmpty()
        ? sequence
        : backlogs.values().stream().mapToLong(Backlog::from).reduce(sequence, Math::min);
  }

  /** The number of messages in all backlogs. */
  long count() {
    long count = 0;
    for (Backlog each : backlogs.values()) {
      count += Math.min(each.count, cursor.log.countFrom(each.from));
    }
    return count;
  }

  /** Adds the next message of the cursor if {@code key} has a backlog; returns whether it has. */
  boolean takes(String key) {
    return !backlogs.isEmpty()
        && backlogs.computeIfPresent(key, (same, its) -> new Backlog(its.from, its.count + 1))
            != null;
  }

  /** Moves the messages of held keys beyond their share to backlogs; returns whether any moved. */
  boolean makeRoom() {
    int share = Math.max(1, cursor.topic.options.redelivery().maxUnsettled() / MAX_KEYS);
    boolean moved = false;
    for (var held : cursor.held.entrySet()) {
      if (held.getValue().size() > share && (backlogs.size() < MAX_KEYS || has(held.getKey()))) {
        moved |= shorten(held.getKey(), held.getValue(), share);
      }
    }
    return moved;
  }

  private boolean shorten(String key, TreeSet<Long> behind, int share) {
    Backlog known = backlogs.getOrDefault(key, new Backlog(cursor.next, 0));
    long from = known.from;
    int excess = behind.size() - share;
    for (long sequence : behind.descendingSet()) {
      if (excess-- == 0 || cursor.unsettled().get(sequence).state != UnsettledMessage.State.HELD) {
        break;
      }
      from = sequence;
    }
    for (PartitionEntry entry = nextOf(key, from, known.from);
        entry != null;
        entry = nextOf(key, entry.sequence() + 1, known.from)) {
      // A subscriber may have settled a later message before an earlier one failed.
      from = behind.contains(entry.sequence()) ? from : entry.sequence() + 1;
    }
    List<Long> moved = List.copyOf(behind.tailSet(from));
    if (!moved.isEmpty()) {
      behind.tailSet(from).clear();
      moved.forEach(cursor::untrack);
      backlogs.put(key, new Backlog(moved.get(0), known.count + moved.size()));
    }
    return !moved.isEmpty();
  }

  /** The group's first message of {@code key} in {@code [from, to)}; null if there is none. */
  private PartitionEntry nextOf(String key, long from, long to) {
    PartitionEntry entry = from < to ? cursor.log.atOrAfter(from) : null;
    while (entry != null && entry.sequence() < to) {
      if (entry.key().equals(key) && !DeadLetterRouter.isForOthers(cursor, entry.encoded())) {
        return entry;
      }
      entry = cursor.log.atOrAfter(entry.sequence() + 1);
    }
    return null;
  }

  /** Makes the backlogs of free keys ready, as far as the cursor has room. */
  void release() {
    if (backlogs.isEmpty()) {
      return;
    }
    for (String key : List.copyOf(backlogs.keySet())) {
      if (cursor.hasRoom() && !cursor.held.containsKey(key)) {
        release(key, backlogs.remove(key));
      }
    }
  }

  private void release(String key, Backlog backlog) {
    if (backlog.from < cursor.log.start()) {
      // The range also has messages of other keys, which the group may have received.
      cursor.missedByRetention(backlog.from, Math.min(cursor.log.start(), cursor.next));
    }
    long count = backlog.count;
    for (PartitionEntry entry = nextOf(key, backlog.from, cursor.next);
        entry != null;
        entry = nextOf(key, entry.sequence() + 1, cursor.next)) {
      if (!cursor.hasRoom()) {
        backlogs.put(key, new Backlog(entry.sequence(), Math.max(1, count)));
        return;
      }
      cursor.makeReady(entry);
      count--;
    }
  }

  void clear() {
    backlogs.clear();
  }

  void write(ByteWriter out) {
    out.varint(backlogs.size());
    backlogs.forEach((key, its) -> out.text(key).varint(its.from).varint(its.count));
  }

  void restore(ByteReader in) {
    for (int left = in.count(3, "backlogs"); left > 0; left--) {
      backlogs.put(Fields.key(in), new Backlog(in.varint(), in.varint()));
    }
  }
}
