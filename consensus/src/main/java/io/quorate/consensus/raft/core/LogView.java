package io.quorate.consensus.raft.core;

import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The log of this node: the entries after a base that a snapshot covers, with their terms and
 * configurations. Only the latest entries are in the heap; see {@link Effect.Load} for the others.
 *
 * <p>Invariants: terms never decrease; the configuration in force is that of the highest index in
 * the log, committed or not, and is reverted when the log is truncated; an entry that is not in the
 * heap is durable.
 */
public final class LogView {
  private long baseIndex;
  private long lastIndex;
  private long lastTimeMillis;

  /** The index of the first command since the last reset; 0 if there is none. */
  private long firstCommandIndex;

  private final LogTailCache tailCache = new LogTailCache();

  /** The terms by the index of their first entry; the lowest is at or below the base. */
  private final TreeMap<Long, Long> terms = new TreeMap<>();

  /** The last of {@link #terms}, which most entries in use belong to. */
  private long lastTerm;

  private long lastTermIndex;

  /**
   * The configurations by the index at which each took effect; the lowest is at or below the base.
   */
  private final TreeMap<Long, Electorate> configurations = new TreeMap<>();

  /** The last configuration, cached because every step reads it. */
  private Electorate inForce;

  private long inForceIndex;

  LogView(SnapshotMark base) {
    reset(base);
  }

  /** Discards all entries, and restarts the log after {@code base}. */
  void reset(SnapshotMark base) {
    baseIndex = base.index();
    lastIndex = baseIndex;
    lastTimeMillis = base.timeMillis();
    firstCommandIndex = 0;
    terms.clear();
    terms.put(baseIndex, base.term());
    tailCache.removeFrom(baseIndex + 1);
    tailCache.removeBefore(baseIndex + 1);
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

  /** Returns whether the log or its snapshot may contain a command. */
  public boolean hasCommands() {
    return firstCommandIndex > 0 || baseIndex > 0;
  }

  /** The first index that is in the heap: {@code baseIndex < heapIndex <= lastIndex + 1}. */
  long heapIndex() {
    return tailCache.firstIndex();
  }

  /** Encoded bytes of the entries in the heap. */
  long heapBytes() {
    return tailCache.bytes();
  }

  /** Encoded bytes of the entries of {@code [from, to)} that are in the heap. */
  long heapBytes(long from, long to) {
    long bytes = 0;
    for (long index = Math.max(from, heapIndex()); index < to; index++) {
      bytes += tailCache.get(index).length;
    }
    return bytes;
  }

  /** Removes the entries before {@code index} from the heap. They must be durable. */
  void evictBefore(long index) {
    tailCache.removeBefore(index);
  }

  /** The term of the entry at {@code index}, or -1 if it is not known here. */
  long termAt(long index) {
    if (index < baseIndex || index > lastIndex) {
      return -1;
    }
    return index >= lastTermIndex ? lastTerm : terms.floorEntry(index).getValue();
  }

  void append(RaftEntry entry) {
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
    tailCache.add(entry);
    if (firstCommandIndex == 0
        && (entry.kind == RaftEntry.COMMAND || entry.kind == RaftEntry.IMPORT)) {
      firstCommandIndex = lastIndex;
    }
    if (entry.kind == RaftEntry.CONFIGURATION) {
      configurations.put(lastIndex, Electorate.CODEC.decode(entry.payload()));
      enforceLast();
    }
  }

  /**
   * Drops the entry at {@code index} and all later entries, and the configurations among them. The
   * caller must append a replacement, which corrects {@link #lastTimeMillis}.
   */
  void truncateFrom(long index) {
    tailCache.removeFrom(index);
    lastIndex = index - 1;
    firstCommandIndex = firstCommandIndex < index ? firstCommandIndex : 0;
    terms.tailMap(index, true).clear();
    configurations.tailMap(index, true).clear();
    enforceLast();
  }

  /** Drops all entries up to {@code index}, which a snapshot covers. */
  void compactTo(long index) {
    if (index <= baseIndex) {
      return;
    }
    configurations.headMap(configurations.floorKey(index), false).clear();
    terms.headMap(terms.floorKey(index), false).clear();
    tailCache.removeBefore(index + 1);
    baseIndex = index;
  }

  /**
   * Entries of {@code [from, to)}, which must be in the heap: at most {@code maxBytes}, but at
   * least one unless the range is empty.
   */
  List<RaftEntry> entries(long from, long to, long maxBytes) {
    long end = from;
    for (long total = 0; end < to; end++) {
      total += tailCache.get(end).length;
      if (total > maxBytes && end > from) {
        break;
      }
    }
    List<RaftEntry> entries = new ArrayList<>((int) (end - from));
    for (long index = from; index < end; index++) {
      entries.add(tailCache.get(index));
    }
    return entries;
  }

  /** Releases the memory that is reserved for later entries. */
  void trim() {
    tailCache.trim();
  }

  /** An estimate of the memory that this log takes. */
  long memoryBytes() {
    return tailCache.memoryBytes();
  }

  /** The first index at or before {@code index} of the run of entries that share its term. */
  long firstOfTerm(long index) {
    return Math.min(index, Math.max(baseIndex + 1, terms.floorKey(index)));
  }

  /**
   * Returns whether a log that ends with {@code (term, index)} has all entries that may be
   * committed in this log.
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
   * Returns whether {@code node} votes in any configuration that may be in force. This includes a
   * voter whose removal is not known to be committed, since it may have the only log that can win.
   */
  boolean mayBeVoter(MemberIncarnation node, long commitIndex) {
    return configurations.tailMap(configurations.floorKey(commitIndex), true).values().stream()
        .anyMatch(configuration -> configuration.votes(node));
  }
}
