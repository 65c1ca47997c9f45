package io.quorate.consensus.raft.core;

import io.quorate.consensus.memory.BytePages;
import io.quorate.core.NodeId;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Arrays;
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
  private static final int INITIAL_ENTRIES = 16;

  /** More entries at a time are read one by one, as they are used. */
  private static final int MANY_ENTRIES = 1024;

  private long baseIndex;
  private long baseTerm;
  private long baseTimeMillis;
  private long lastIndex;
  private long bytes;

  /** Encoded bytes of the entries that lie outside of {@link #pages}. */
  private long largeBytes;

  private final LatestEntries latest = new LatestEntries();

  private Columns ring = new Columns(INITIAL_ENTRIES);
  private BytePages pages = new BytePages();
  /** By the index at which each came into force; the lowest is at or below the base. */
  private final TreeMap<Long, Electorate> configurations = new TreeMap<>();

  /** The last of those, which every step asks for. */
  private Electorate inForce;

  private long inForceIndex;

  LogView(SnapshotMark base) {
    reset(base);
  }

  /** Forgets everything and begins again behind {@code base}. */
  void reset(SnapshotMark base) {
    ring = new Columns(INITIAL_ENTRIES);
    pages = new BytePages();
    baseIndex = base.index();
    baseTerm = base.term();
    baseTimeMillis = base.timeMillis();
    lastIndex = baseIndex;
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
  }

  public long baseIndex() {
    return baseIndex;
  }

  public long lastIndex() {
    return lastIndex;
  }

  long lastTerm() {
    return termAt(lastIndex);
  }

  public long lastTimeMillis() {
    return lastIndex == baseIndex ? baseTimeMillis : ring.times[slot(lastIndex)];
  }

  /** Encoded bytes of all entries behind the base. */
  long bytes() {
    return bytes;
  }

  /** The term of the entry at {@code index}, or -1 if it is not known here. */
  long termAt(long index) {
    if (index == baseIndex) {
      return baseTerm;
    }
    return index < baseIndex || index > lastIndex ? -1 : ring.terms[slot(index)];
  }

  Entry entry(long index) {
    return list(index, index + 1).get(0);
  }

  /** Of a page a copy: pages are written again. */
  private static Entry read(byte[] array, int from, int length) {
    return BytePages.isLarge(length)
        ? Entry.at(array, from)
        : Entry.at(Arrays.copyOfRange(array, from, from + length), 0);
  }

  /** Encoded bytes of the entry at {@code index}. */
  int length(long index) {
    return ring.lengths[slot(index)];
  }

  void append(Entry entry) {
    if (entry.term < lastTerm()) {
      throw new IllegalStateException(
          "term " + entry.term + " behind term " + lastTerm() + " at index " + (lastIndex + 1));
    }
    if (lastIndex - baseIndex == ring.size) {
      grow();
    }
    lastIndex++;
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
      if (entry.array.length > 2 * entry.length) {
        // The array of a whole batch would stay in memory with this entry.
        byte[] copy = Arrays.copyOfRange(entry.array, entry.from, entry.from + entry.length);
        ring.set(slot(lastIndex), entry, copy, 0);
      } else {
        ring.set(slot(lastIndex), entry, entry.array, entry.from);
      }
    } else {
      int from = pages.reserve(lastIndex, entry.length, bytes);
      System.arraycopy(entry.array, entry.from, pages.last(), from, entry.length);
      ring.set(slot(lastIndex), entry, pages.last(), from);
    }
    latest.add(lastIndex, entry);
  }

  /** Drops the entry at {@code index} and all behind it, and the configurations among them. */
  void truncateFrom(long index) {
    latest.truncateFrom(index);
    while (lastIndex >= index) {
      forget(lastIndex);
      lastIndex--;
    }
    configurations.tailMap(index, true).clear();
    enforceLast();
  }

  /** Drops all entries up to {@code index}, which a snapshot covers. */
  void compactTo(long index) {
    if (index <= baseIndex) {
      return;
    }
    long newTerm = termAt(index);
    long newTimeMillis = ring.times[slot(index)];
    for (long i = baseIndex + 1; i <= index; i++) {
      forget(i);
    }
    configurations.headMap(configurations.floorKey(index), false).clear();
    pages.forget(index);
    latest.forget(index);
    baseIndex = index;
    baseTerm = newTerm;
    baseTimeMillis = newTimeMillis;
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

  /** Entries of {@code [from, to)}. */
  List<Entry> range(long from, long to) {
    return to - from > MANY_ENTRIES ? stretch(from, to) : list(from, to);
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
    int slot = slot(from);
    byte[] array = ring.arrays[slot];
    int start = ring.from[slot];
    int end = start + ring.lengths[slot];
    if (BytePages.isLarge(ring.lengths[slot])) {
      entries.add(Entry.at(array, start));
      return;
    }
    for (long next = from + 1; next < to && latest.get(next) == null; next++) {
      slot = slot(next);
      if (ring.arrays[slot] != array || ring.from[slot] != end) {
        break;
      }
      end += ring.lengths[slot];
    }
    byte[] copy = Arrays.copyOfRange(array, start, end);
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
      int slot = slot(from + i);
      arrays[i] = ring.arrays[slot];
      starts[i] = ring.from[slot];
      lengths[i] = ring.lengths[slot];
    }
    return new AbstractList<>() {
      @Override
      public Entry get(int i) {
        return read(arrays[i], starts[i], lengths[i]);
      }

      @Override
      public int size() {
        return count;
      }
    };
  }

  /** Gives back the memory that is kept for later entries. */
  public void trim() {
    pages.trim();
    latest.clear();
  }

  /** The memory that this log takes, about. */
  public long memoryBytes() {
    return pages.allocatedBytes()
        + latest.arraysBytes()
        + largeBytes
        + (long) ring.size * Columns.BYTES;
  }

  /** The first index at or before {@code index} of the run of entries that share its term. */
  long firstOfTerm(long index) {
    long first = index;
    long term = termAt(index);
    while (first - 1 > baseIndex && termAt(first - 1) == term) {
      first--;
    }
    return first;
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
    return configurations
        .tailMap(configurations.floorKey(commitIndex), true)
        .values()
        .stream()
        .anyMatch(configuration -> configuration.votes(node));
  }

  private int slot(long index) {
    if (index <= baseIndex || index > lastIndex) {
      throw new IndexOutOfBoundsException(
          "index " + index + " of a log of (" + baseIndex + ", " + lastIndex + "]");
    }
    return (int) index & (ring.size - 1);
  }

  private void forget(long index) {
    int slot = slot(index);
    bytes -= ring.lengths[slot];
    if (BytePages.isLarge(ring.lengths[slot])) {
      largeBytes -= ring.lengths[slot];
    }
    ring.arrays[slot] = null;
  }

  private void grow() {
    Columns wider = new Columns(2 * ring.size);
    for (long i = baseIndex + 1; i <= lastIndex; i++) {
      wider.take(ring, slot(i), (int) i & (wider.size - 1));
    }
    ring = wider;
  }

  /** The data about each entry, in parallel arrays. */
  private static final class Columns {
    /** Of one entry. */
    static final int BYTES = 36;

    final int size;
    final byte[][] arrays;
    final int[] from;
    final int[] lengths;
    final long[] terms;
    final long[] times;

    Columns(int size) {
      this.size = size;
      this.arrays = new byte[size][];
      this.from = new int[size];
      this.lengths = new int[size];
      this.terms = new long[size];
      this.times = new long[size];
    }

    void set(int slot, Entry entry, byte[] array, int start) {
      arrays[slot] = array;
      from[slot] = start;
      lengths[slot] = entry.length;
      terms[slot] = entry.term;
      times[slot] = entry.timeMillis;
    }

    void take(Columns other, int otherSlot, int slot) {
      arrays[slot] = other.arrays[otherSlot];
      from[slot] = other.from[otherSlot];
      lengths[slot] = other.lengths[otherSlot];
      terms[slot] = other.terms[otherSlot];
      times[slot] = other.times[otherSlot];
    }
  }
}
