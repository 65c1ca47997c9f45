package io.quorate.replication.local.store;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableMap;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** An index in memory. */
final class HeapIndex implements LogKeyIndex, Iterable<Entry> {
  /** Ranges of keys by the highest 16 bits of their hashes. */
  static final int LEAVES = 1 << 16;

  private static final int LEAF_SHIFT = Long.SIZE - 16;

  /** Above this size, the table is split into parts that grow on their own, without long pauses. */
  private static final int MAX_UNDIVIDED = 1 << 14;

  private static final int PART_BITS = 8;
  private static final int KEYS_PER_PAGE = 256;
  private static final int PREFETCHED_LINKS = 2;

  /** Equal ranges of hashes: one, or later {@code 1 << PART_BITS}. */
  private Part[] parts = {new Part(0)};

  /** The same entries in the order of their keys, if the store is sorted. */
  private final Optional<NavigableMap<Key, Entry>> sorted;

  private LogIndexStatistics totals = LogIndexStatistics.NONE;

  /** Never read; keeps the compiler from removing the loads of {@link #prefetch}. */
  private long prefetched;

  HeapIndex(boolean sorted) {
    this.sorted = sorted ? Optional.of(new TreeMap<>()) : Optional.empty();
  }

  /** Chains of entries, by the highest bits of their hashes that are not common to the part. */
  private static final class Part {
    private final int commonBits;
    private int bits = 4;
    private Entry[] chains = new Entry[1 << bits];
    private int size;

    Part(int commonBits) {
      this.commonBits = commonBits;
    }

    int at(long hash) {
      return (int) (hash << commonBits >>> Long.SIZE - bits);
    }

    void add(Entry entry) {
      if (size++ == chains.length) {
        Entry[] before = chains;
        bits++;
        chains = new Entry[1 << bits];
        for (Entry first : before) {
          moveAll(first);
        }
      }
      link(entry);
    }

    private void moveAll(Entry first) {
      for (Entry entry = first; entry != null; ) {
        Entry next = entry.next;
        link(entry);
        entry = next;
      }
    }

    private void link(Entry entry) {
      int at = at(entry.key().hash());
      entry.next = chains[at];
      chains[at] = entry;
    }

    /** Removes the entry of {@code key} and returns it; null if there is none. */
    Entry remove(Key key) {
      int at = at(key.hash());
      Entry before = null;
      for (Entry entry = chains[at]; entry != null; entry = entry.next) {
        if (entry.key().equals(key)) {
          if (before == null) {
            chains[at] = entry.next;
          } else {
            before.next = entry.next;
          }
          size--;
          return entry;
        }
        before = entry;
      }
      return null;
    }
  }

  private int partOf(int leaf) {
    return (int) ((long) leaf * parts.length / LEAVES);
  }

  private Part partOf(Key key) {
    return parts[partOf((int) (key.hash() >>> LEAF_SHIFT))];
  }

  @Override
  public Entry get(Key key) {
    Part part = partOf(key);
    Entry entry = part.chains[part.at(key.hash())];
    while (entry != null && !entry.key().equals(key)) {
      entry = entry.next;
    }
    return entry;
  }

  /**
   * Loads the entries of {@code keys} into the processor's cache. A look-up follows four references
   * that each miss the cache. Here each step is taken for all keys, so that their misses overlap.
   */
  @Override
  public void prefetch(List<Key> keys) {
    Entry[] found = new Entry[keys.size()];
    int count = 0;
    for (Key key : keys) {
      Part part = partOf(key);
      found[count] = part.chains[part.at(key.hash())];
      count += found[count] == null ? 0 : 1;
    }
    long sum = 0;
    for (int depth = 0; depth < PREFETCHED_LINKS; depth++) {
      for (int i = 0; i < count; i++) {
        sum += found[i].sequence;
      }
      int linked = 0;
      for (int i = 0; i < count; i++) {
        Entry entry = found[i];
        sum += entry.key().bytes().length + entry.tag().time();
        found[linked] = entry.next;
        linked += entry.next == null ? 0 : 1;
      }
      count = linked;
    }
    prefetched = sum;
  }

  @Override
  public long version() {
    return 0;
  }

  @Override
  public boolean isNewest(Entry entry, long version) {
    return get(entry.key()) == entry;
  }

  @Override
  public void put(Entry before, Entry entry) {
    put(entry);
  }

  void put(Entry entry) {
    remove(entry.key());
    if (totals.keys() == MAX_UNDIVIDED && parts.length == 1) {
      divide();
    }
    partOf(entry.key()).add(entry);
    totals = totals.with(entry);
    sorted.ifPresent(its -> its.put(entry.key(), entry));
  }

  private void divide() {
    List<Entry> all = entries(0, LEAVES);
    parts = new Part[1 << PART_BITS];
    for (int i = 0; i < parts.length; i++) {
      parts[i] = new Part(PART_BITS);
    }
    all.forEach(entry -> partOf(entry.key()).add(entry));
  }

  @Override
  public void remove(Entry before) {
    remove(before.key());
  }

  void remove(Key key) {
    Entry before = partOf(key).remove(key);
    if (before != null) {
      totals = totals.without(before);
      sorted.ifPresent(its -> its.remove(key));
    }
  }

  void clear() {
    parts = new Part[] {new Part(0)};
    totals = LogIndexStatistics.NONE;
    sorted.ifPresent(NavigableMap::clear);
  }

  @Override
  public LogIndexStatistics totals() {
    return totals;
  }

  @Override
  public CompletableFuture<List<Stored>> list(int from, int to) {
    return CompletableFuture.completedFuture(List.copyOf(entries(from, to)));
  }

  /** The entries of the leaves from {@code from} to {@code to}, exclusive. */
  List<Entry> entries(int from, int to) {
    List<Entry> found = new ArrayList<>();
    for (int i = partOf(from); from < to && i <= partOf(to - 1); i++) {
      Part part = parts[i];
      int first = i == partOf(from) ? part.at((long) from << LEAF_SHIFT) : 0;
      int last =
          i == partOf(to - 1) ? part.at(((long) to << LEAF_SHIFT) - 1) : part.chains.length - 1;
      for (int at = first; at <= last; at++) {
        for (Entry entry = part.chains[at]; entry != null; entry = entry.next) {
          int leaf = (int) (entry.key().hash() >>> LEAF_SHIFT);
          if (leaf >= from && leaf < to) {
            found.add(entry);
          }
        }
      }
    }
    return found;
  }

  /**
   * The keys of {@code [from, to)} in order, at most {@code max}.
   *
   * @throws UnsupportedOperationException unless the index is sorted
   */
  List<Stored> scan(Key from, Key to, int max) {
    return sorted
        .orElseThrow(() -> new UnsupportedOperationException("the store is not sorted"))
        .subMap(from, true, to, false)
        .values()
        .stream()
        .limit(max)
        .<Stored>map(entry -> entry)
        .toList();
  }

  @Override
  public void forEach(Consumer<? super Entry> visitor) {
    Iterable.super.forEach(visitor);
  }

  /**
   * All entries. The index may change meanwhile: keys that are added or removed may or may not be
   * visited, all others are visited once.
   */
  @Override
  public Iterator<Entry> iterator() {
    return new Iterator<>() {
      private Iterator<Entry> page = Collections.emptyIterator();
      private int next;

      @Override
      public boolean hasNext() {
        while (!page.hasNext() && next < LEAVES) {
          long leaves = Math.max(1, (long) LEAVES * KEYS_PER_PAGE / Math.max(1, totals.keys()));
          int end = (int) Math.min(LEAVES, next + leaves);
          page = entries(next, end).iterator();
          next = end;
        }
        return page.hasNext();
      }

      @Override
      public Entry next() {
        if (!hasNext()) {
          throw new NoSuchElementException();
        }
        return page.next();
      }
    };
  }
}
