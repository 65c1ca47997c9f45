package io.quorate.consensus.raft.core;

import io.quorate.consensus.memory.BytePages;
import io.quorate.consensus.memory.LongRows;
import io.quorate.core.NodeId;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The log as this node has it in memory: entries behind a base that a snapshot covers, and the
 * configurations among them. Keeps no object for an entry, only where its bytes are: what is
 * remembered for long should not be many.
 *
 * <p>Invariants: terms never fall; the configuration in force is that of the highest index in the
 * log, committed or not, and goes back with it when the log is truncated.
 */
public final class LogView {
  /** The column for the place of an entry in {@link #pages}; unused if the entry is large. */
  private static final int PLACE = 0;

  private static final int LENGTH = 1;

  /** More entries at a time are read one by one, as they are used. */
  private static final int MANY_ENTRIES = 1024;

  private long baseIndex;
  private long baseTimeMillis;
  private long lastIndex;
  private long lastTimeMillis;
  private long bytes;

  /** One row for each entry behind the base. */
  private final LongRows rows = new LongRows(2);

  private BytePages pages = new BytePages();

  /** The entries that are too large for {@link #pages}, by index, and their encoded bytes. */
  private final Map<Long, Entry> large = new HashMap<>();

  private long largeBytes;
  private final LatestEntries latest = new LatestEntries();

  /** The terms by the index of their first entry; the lowest is at or below the base. */
  private final TreeMap<Long, Long> terms = new TreeMap<>();

  /** The last of {@link #terms}, which most entries in use belong to. */
  private long lastTerm;

  private long lastTermIndex;

  /** By the index at which each came into force; the lowest is at or below the base. */
  private final TreeMap<Long, Electorate> configurations = new TreeMap<>();

  /** The last of those, which every step asks for. */
  private Electorate inForce;

  private long inForceIndex;

  LogView(SnapshotMark base) {
    reset(base);
  }

  /** The log that a node has recovered from its files. */
  public static LogView of(SnapshotMark base, List<Entry> entries) {
    LogView log = new LogView(base);
    entries.forEach(log::append);
    return log;
  }

  /** Forgets everything and begins again behind {@code base}. */
  void reset(SnapshotMark base) {
    rows.truncate(0);
    large.clear();
    pages = new BytePages();
    baseIndex = base.index();
    baseTimeMillis = base.timeMillis();
    lastIndex = baseIndex;
    lastTimeMillis = baseTimeMillis;
    terms.clear();
    terms.put(baseIndex, base.term());
    bytes = 0;
    largeBytes = 0;
    latest.clear();
    configurations.clear();
    configurations.put(base.configurationIndex(), base.configuration());
    enforceLast();
  }

  private void enforceLast() {
    inForceIndex = configurations.lastKey();
    inForce = configurations.get(inForceIndex);
    lastTermIndex = terms.lastKey();
    lastTerm = terms.get(lastTermIndex);
  }

  public long baseIndex() {
    return baseIndex;
  }

  public long lastIndex() {
    return lastIndex;
  }

  public long lastTerm() {
    return lastTerm;
  }

  public long lastTimeMillis() {
    return lastTimeMillis;
  }

  /** Encoded bytes of all entries behind the base. */
  long bytes() {
    return bytes;
  }

  /** The term of the entry at {@code index}, or -1 if it is not known here. */
  long termAt(long index) {
    if (index < baseIndex || index > lastIndex) {
      return -1;
    }
    return index >= lastTermIndex ? lastTerm : terms.floorEntry(index).getValue();
  }

  Entry entry(long index) {
    return list(index, index + 1).get(0);
  }

  /** Encoded bytes of the entry at {@code index}. */
  int length(long index) {
    return (int) rows.get(row(index), LENGTH);
  }

  void append(Entry entry) {
    if (entry.term < lastTerm()) {
      throw new IllegalStateException(
          "term " + entry.term + " behind term " + lastTerm() + " at index " + (lastIndex + 1));
    }
    lastIndex++;
    lastTimeMillis = entry.timeMillis;
    if (entry.term > lastTerm) {
      terms.put(lastIndex, entry.term);
      enforceLast();
    }
    keep(entry);
    bytes += entry.length;
    if (entry.kind == Entry.CONFIGURATION) {
      configurations.put(lastIndex, Electorate.CODEC.decode(entry.payload()));
      enforceLast();
    }
  }

  private void keep(Entry entry) {
    if (BytePages.isLarge(entry.length)) {
      largeBytes += entry.length;
      // Without a copy, the array of a whole batch would stay in memory with this entry.
      boolean shares = entry.array.length > 2 * entry.length;
      large.put(lastIndex, shares ? copy(entry.array, entry.from, entry.length) : entry);
      rows.add(0, entry.length);
    } else {
      long place = pages.reserve(lastIndex, entry.length, bytes);
      System.arraycopy(
          entry.array, entry.from, pages.array(place), BytePages.offset(place), entry.length);
      rows.add(place, entry.length);
    }
    latest.add(lastIndex, entry);
  }

  private static Entry copy(byte[] array, int from, int length) {
    return Entry.at(Arrays.copyOfRange(array, from, from + length), 0);
  }

  /** Drops the entry at {@code index} and all behind it, and the configurations among them. */
  void truncateFrom(long index) {
    latest.truncateFrom(index);
    while (lastIndex >= index) {
      forget(lastIndex);
      lastIndex--;
    }
    rows.truncate((int) (lastIndex - baseIndex));
    lastTimeMillis = lastIndex == baseIndex ? baseTimeMillis : entry(lastIndex).timeMillis;
    terms.tailMap(index, true).clear();
    configurations.tailMap(index, true).clear();
    enforceLast();
  }

  /** Drops all entries up to {@code index}, which a snapshot covers. */
  void compactTo(long index) {
    if (index <= baseIndex) {
      return;
    }
    baseTimeMillis = entry(index).timeMillis;
    for (long i = baseIndex + 1; i <= index; i++) {
      forget(i);
    }
    configurations.headMap(configurations.floorKey(index), false).clear();
    terms.headMap(terms.floorKey(index), false).clear();
    rows.removeFirst((int) (index - baseIndex));
    pages.forget(index);
    latest.forget(index);
    baseIndex = index;
  }

  /**
   * Entries from {@code from} on: at least one if there is one, otherwise at most {@code maxBytes}.
   */
  List<Entry> entries(long from, long maxBytes) {
    long to = from;
    for (long total = 0; to <= lastIndex; to++) {
      total += length(to);
      if (total > maxBytes && to > from) {
        break;
      }
    }
    return list(from, to);
  }

  /**
   * The highest index at or before {@code index} behind which entries up to it have {@code bytes}.
   */
  public long indexBehind(long index, long bytes) {
    long behind = index;
    for (long total = 0; behind > baseIndex && total < bytes; behind--) {
      total += length(behind);
    }
    return behind;
  }

  /** Entries of {@code [from, to)}, which are committed. Removes them from the cache. */
  List<Entry> range(long from, long to) {
    List<Entry> entries = to - from > MANY_ENTRIES ? stretch(from, to) : list(from, to);
    latest.forget(to - 1);
    return entries;
  }

  private List<Entry> list(long from, long to) {
    List<Entry> entries = new ArrayList<>((int) (to - from));
    for (long next = from; next < to; next = from + entries.size()) {
      Entry kept = latest.get(next);
      if (kept != null) {
        entries.add(kept);
      } else {
        addRun(next, to, entries);
      }
    }
    return entries;
  }

  /** Adds the entry at {@code from} and those that lie behind it, by one copy. */
  private void addRun(long from, long to, List<Entry> entries) {
    if (BytePages.isLarge(length(from))) {
      entries.add(large.get(from));
      return;
    }
    long start = place(from);
    long end = start + length(from);
    for (long next = from + 1; next < to && latest.get(next) == null; next++) {
      if (BytePages.isLarge(length(next)) || place(next) != end) {
        break;
      }
      end += length(next);
    }
    byte[] copy =
        Arrays.copyOfRange(pages.array(start), BytePages.offset(start), BytePages.offset(end));
    for (int at = 0; at < copy.length; ) {
      Entry entry = Entry.at(copy, at);
      entries.add(entry);
      at += entry.length;
    }
  }

  /** As {@link #range}, for many: its entries are made when they are asked for. */
  private List<Entry> stretch(long from, long to) {
    pages.lend();
    int count = (int) (to - from);
    byte[][] arrays = new byte[count][];
    int[] starts = new int[count];
    int[] lengths = new int[count];
    for (int i = 0; i < count; i++) {
      long index = from + i;
      lengths[i] = length(index);
      boolean isLarge = BytePages.isLarge(lengths[i]);
      arrays[i] = isLarge ? large.get(index).array : pages.array(place(index));
      starts[i] = isLarge ? large.get(index).from : BytePages.offset(place(index));
    }
    return new AbstractList<>() {
      @Override
      public Entry get(int i) {
        return BytePages.isLarge(lengths[i])
            ? Entry.at(arrays[i], starts[i])
            : copy(arrays[i], starts[i], lengths[i]);
      }

      @Override
      public int size() {
        return count;
      }
    };
  }

  /** Stops counting unused memory, and lets the garbage collector take it. */
  public void release() {
    pages.release();
    rows.trim();
  }

  /** Gives back the memory that is kept for later entries. */
  void trim() {
    pages.trim();
    rows.trim();
  }

  /** The memory that this log takes, about. */
  public long memoryBytes() {
    return pages.allocatedBytes() + latest.arraysBytes() + largeBytes + rows.allocatedBytes();
  }

  /** The first index at or before {@code index} of the run of entries that share its term. */
  long firstOfTerm(long index) {
    return Math.min(index, Math.max(baseIndex + 1, terms.floorKey(index)));
  }

  /**
   * Returns whether a log that ends with {@code (term, index)} has all that this one may have
   * committed.
   */
  boolean isUpToDate(long term, long index) {
    return term > lastTerm() || term == lastTerm() && index >= lastIndex;
  }

  public Electorate configuration() {
    return inForce;
  }

  public long configurationIndex() {
    return inForceIndex;
  }

  /** The mark of a snapshot of the state after {@code index}. */
  public SnapshotMark markAt(long index, long timeMillis) {
    Map.Entry<Long, Electorate> at = configurations.floorEntry(index);
    return new SnapshotMark(index, termAt(index), timeMillis, at.getKey(), at.getValue());
  }

  boolean isVoter(NodeId node) {
    return configuration().votes(node);
  }

  /**
   * Returns whether {@code node} votes in any configuration that may be in force. One that was
   * removed by a change not known to be committed counts: perhaps nobody else has a log that can
   * win.
   */
  boolean mayBeVoter(Member node, long commitIndex) {
    return configurations.tailMap(configurations.floorKey(commitIndex), true).values().stream()
        .anyMatch(configuration -> configuration.votes(node));
  }

  private long place(long index) {
    return rows.get(row(index), PLACE);
  }

  private int row(long index) {
    if (index <= baseIndex || index > lastIndex) {
      throw new IndexOutOfBoundsException(
          "index " + index + " of a log of (" + baseIndex + ", " + lastIndex + "]");
    }
    return (int) (index - baseIndex - 1);
  }

  private void forget(long index) {
    int length = length(index);
    bytes -= length;
    if (BytePages.isLarge(length)) {
      large.remove(index);
      largeBytes -= length;
    }
  }
}
