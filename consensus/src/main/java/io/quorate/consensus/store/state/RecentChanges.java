package io.quorate.consensus.store.state;

import io.quorate.core.codec.ByteReader;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;

/**
 * A buffer of the latest changes, which watchers read at their own pace. A slow watcher blocks no
 * writer and retains no memory, but sees a gap if it falls too far behind. Not part of the
 * replicated state. Written by the thread that applies commands, and read by any thread.
 */
public final class RecentChanges {
  private static final int OVERHEAD_BYTES = 64;
  private static final int PAGE_CHANGES = 128;
  private static final int PAGE_BYTES = 256 << 10;

  /**
   * The number of changes that are skipped at a time because they do not match a watcher's filter.
   */
  private static final int PAGE_LOOKS = 4_096;

  /** The limit is read only now and then, since it depends on counters that many threads write. */
  private static final int CHANGES_PER_LIMIT = 32;

  private final LongSupplier maxBytes;
  private final KeyInterestIndex<Watcher> watchers = new KeyInterestIndex<>();
  private final Set<Watcher> all = new LinkedHashSet<>();

  private final ChangeRing ring = new ChangeRing();

  /** All changes from this index on are in {@link #ring}. */
  private long completeFrom = 1;

  private long limitBytes;

  /**
   * The progress of a watcher: from {@code position} on, it needs the changes at or after an index.
   */
  private record Place(long position, long fromIndex) {}

  /** A reader of the changes of some keys; guarded by its {@link RecentChanges}. */
  public static final class Watcher {
    private final KeyFilter filter;
    private final Runnable waking;
    private Place place;

    /**
     * True if the watcher has read all matching changes. The next matching change then moves its
     * place.
     */
    private boolean idle;

    private Watcher(KeyFilter filter, Runnable waking, Place place) {
      this.filter = filter;
      this.waking = waking;
      this.place = place;
    }
  }

  /**
   * The next changes for a watcher.
   *
   * @param gap changes before this index are no longer available; 0 if nothing is missing
   */
  public record Page(long gap, List<KeyChange> changes) {}

  RecentChanges(LongSupplier maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Adds the fields of a {@link KeyChange}. */
  void add(long index, byte[] key, ByteReader value, boolean expired) {
    List<Watcher> woken;
    synchronized (this) {
      long position = ring.end();
      ring.add(index, key, value, expired);
      if (position % CHANGES_PER_LIMIT == 0 || limitBytes == 0) {
        limitBytes = maxBytes.getAsLong();
      }
      while (ring.bytes() + OVERHEAD_BYTES * (ring.end() - ring.first()) > limitBytes) {
        completeFrom = ring.index(ring.first()) + 1;
        ring.removeFirst();
      }
      if (!watchers.mayConcern(key)) {
        return;
      }
      woken = wake(index, key, position);
    }
    woken.forEach(watcher -> watcher.waking.run());
  }

  private List<Watcher> wake(long index, byte[] key, long position) {
    List<Watcher> woken = new ArrayList<>();
    watchers.forEach(
        key,
        watcher -> {
          if (watcher.idle) {
            watcher.idle = false;
            watcher.place = new Place(position, Math.max(watcher.place.fromIndex, index));
            woken.add(watcher);
          }
        });
    return woken;
  }

  /**
   * Records that the state has jumped to {@code index}, so the preceding changes are unavailable.
   */
  void jumpedTo(long index) {
    List<Watcher> woken = new ArrayList<>();
    synchronized (this) {
      // One position is skipped, so that a watcher that had read all changes detects the gap.
      ring.clear();
      completeFrom = index + 1;
      for (Watcher watcher : all) {
        if (watcher.idle) {
          watcher.idle = false;
          woken.add(watcher);
        }
      }
    }
    woken.forEach(watcher -> watcher.waking.run());
  }

  /**
   * Adds a watcher of all changes from {@code fromIndex} on, which may be read at once.
   *
   * @param waking run when there is something to read after {@link #rest}; must be quick
   */
  public synchronized Watcher watch(long fromIndex, KeyFilter filter, Runnable waking) {
    Watcher watcher = new Watcher(filter, waking, from(fromIndex));
    watchers.add(filter, watcher);
    all.add(watcher);
    return watcher;
  }

  public synchronized void forget(Watcher watcher) {
    watchers.remove(watcher.filter, watcher);
    all.remove(watcher);
  }

  /** The start position of a watcher of all changes from {@code fromIndex} on. */
  private Place from(long fromIndex) {
    if (fromIndex < completeFrom) {
      return new Place(-1, fromIndex);
    }
    long low = ring.first();
    long high = ring.end();
    while (low < high) {
      long middle = (low + high) >>> 1;
      if (ring.index(middle) < fromIndex) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return new Place(low, fromIndex);
  }

  /** The next changes for {@code watcher}. */
  public synchronized Page next(Watcher watcher) {
    long position = watcher.place.position;
    long fromIndex = watcher.place.fromIndex;
    long gap = 0;
    if (position < ring.first()) {
      position = ring.first();
      if (fromIndex < completeFrom) {
        fromIndex = completeFrom;
        gap = completeFrom;
      }
    }
    List<KeyChange> changes = new ArrayList<>();
    long pageBytes = 0;
    long looksEnd = Math.min(ring.end(), position + PAGE_LOOKS);
    while (position < looksEnd && changes.size() < PAGE_CHANGES && pageBytes < PAGE_BYTES) {
      if (ring.index(position) >= fromIndex) {
        fromIndex = ring.index(position);
        if (ring.concerns(watcher.filter, position)) {
          changes.add(ring.get(position));
          pageBytes += ring.length(position) + OVERHEAD_BYTES;
        }
      }
      position++;
    }
    watcher.place = new Place(position, fromIndex);
    return new Page(gap, changes);
  }

  /**
   * Wakes {@code watcher} at the next matching change, provided that it has read all changes.
   *
   * @return false if there is more to read at once
   */
  public synchronized boolean rest(Watcher watcher) {
    long position = watcher.place.position;
    if (position < ring.first()) {
      return false;
    }
    long looksEnd = Math.min(ring.end(), position + PAGE_LOOKS);
    while (position < looksEnd && !ring.concerns(watcher.filter, position)) {
      position++;
    }
    watcher.place = new Place(position, watcher.place.fromIndex);
    watcher.idle = position == ring.end();
    return watcher.idle;
  }

  /**
   * As {@link #next}, for a caller without a {@link Place}. Returns all changes of an index, or
   * none of them.
   *
   * @param newest the index of the newest change that can be known here
   */
  public synchronized StoreQueryCodec.Changes after(long fromIndex, KeyFilter filter, long newest) {
    long gap = fromIndex < completeFrom ? completeFrom : 0;
    long position = from(Math.max(fromIndex, completeFrom)).position;
    List<KeyChange> changes = new ArrayList<>();
    long looksEnd = Math.min(ring.end(), position + PAGE_LOOKS);
    long pageBytes = 0;
    long last = 0;
    while (position < ring.end()) {
      long index = ring.index(position);
      boolean full =
          position >= looksEnd || changes.size() >= PAGE_CHANGES || pageBytes >= PAGE_BYTES;
      if (full && index != last) {
        return new StoreQueryCodec.Changes(gap, index, true, changes);
      }
      last = index;
      if (ring.concerns(filter, position)) {
        changes.add(ring.get(position));
        pageBytes += ring.length(position) + OVERHEAD_BYTES;
      }
      position++;
    }
    return new StoreQueryCodec.Changes(gap, Math.max(fromIndex, newest + 1), false, changes);
  }
}
