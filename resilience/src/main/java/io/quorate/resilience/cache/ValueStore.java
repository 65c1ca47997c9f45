package io.quorate.resilience.cache;

import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicIntegerArray;

/** The storage for the entries of a {@code StaleCache}. Thread-safe. */
public interface ValueStore<K, V> {
  /** Returns null if there is no entry. */
  V get(K key);

  void put(K key, V entry);

  void remove(K key);

  void clear();

  int size();

  /** A user-provided store, which limits its own size. */
  static <K, V> ValueStore<K, V> of(ConcurrentMap<K, V> map) {
    return new ValueStore<>() {
      @Override
      public V get(K key) {
        return map.get(key);
      }

      @Override
      public void put(K key, V entry) {
        map.put(key, entry);
      }

      @Override
      public void remove(K key) {
        map.remove(key);
      }

      @Override
      public void clear() {
        map.clear();
      }

      @Override
      public int size() {
        return map.size();
      }
    };
  }

  /** A store that evicts values when there are more than {@code maxEntries}, unused ones first. */
  static <K, V> ValueStore<K, V> bounded(int maxEntries) {
    return new Bounded<>(maxEntries);
  }

  /**
   * Values in two queues, similar to S3-FIFO (Yang et al., 2023). New values enter the recent queue
   * and move to the lasting queue on their first use. Recent values are evicted first while they
   * are more than a tenth of all, so a scan of many keys does not evict used values. At the front
   * of the lasting queue, a value used since its last visit is passed over once. An evicted key
   * that returns soon goes to the lasting queue at once. A key keeps its place when its value is
   * replaced.
   */
  final class Bounded<K, V> implements ValueStore<K, V> {
    /** Limits the cost of a put while all values are in use. */
    private static final int MAX_LOOKS = 16;

    private static final class Held<K, V> {
      final V entry;
      final InsertionOrderList<K> queue;
      final InsertionOrderList.Place<K> place;
      volatile boolean used;

      Held(V entry, InsertionOrderList<K> queue, InsertionOrderList.Place<K> place, boolean used) {
        this.entry = entry;
        this.queue = queue;
        this.place = place;
        this.used = used;
      }
    }

    private final int maxEntries;
    private final int maxRecent;
    private final ConcurrentMap<K, Held<K, V>> map = new ConcurrentHashMap<>();
    private final InsertionOrderList<K> recent = new InsertionOrderList<>();
    private final InsertionOrderList<K> lasting = new InsertionOrderList<>();

    /** Hashes of evicted keys, each at a place that depends on it. Null before the first. */
    private volatile AtomicIntegerArray evicted;

    private Bounded(int maxEntries) {
      this.maxEntries = maxEntries;
      this.maxRecent = Math.max(1, maxEntries / 10);
    }

    @Override
    public V get(K key) {
      Held<K, V> held = map.get(key);
      if (held == null) {
        return null;
      }
      if (!held.used) {
        held.used = true;
        if (held.queue == recent) {
          map.computeIfPresent(key, this::promoted);
        }
      }
      return held.entry;
    }

    @Override
    public void put(K key, V entry) {
      map.compute(
          key,
          (k, held) ->
              held == null
                  ? added(k, entry, isEvicted(k) ? lasting : recent)
                  : new Held<>(entry, held.queue, held.place, held.used));
      for (int looks = 0; map.size() > maxEntries; looks++) {
        boolean isRecent = recent.size() > maxRecent || lasting.size() == 0;
        InsertionOrderList.Place<K> first = (isRecent ? recent : lasting).poll();
        if (first == null) {
          return;
        }
        boolean mayStay = looks % MAX_LOOKS != MAX_LOOKS - 1 && !first.element.equals(key);
        // Only if this is still the key's place: the key may have been removed and added again.
        map.computeIfPresent(
            first.element, (k, held) -> held.place == first ? passed(k, held, mayStay) : held);
      }
    }

    private Held<K, V> added(K key, V entry, InsertionOrderList<K> queue) {
      return new Held<>(entry, queue, queue.add(key), false);
    }

    private Held<K, V> promoted(K key, Held<K, V> held) {
      return held.queue == recent && recent.remove(held.place)
          ? added(key, held.entry, lasting)
          : held;
    }

    /** Keeps a recently used value for another round; returns null to evict it. */
    private Held<K, V> passed(K key, Held<K, V> held, boolean mayStay) {
      if (mayStay && held.used) {
        return added(key, held.entry, lasting);
      }
      noteEvicted(key);
      return null;
    }

    private void noteEvicted(K key) {
      AtomicIntegerArray hashes = evicted;
      if (hashes == null) {
        hashes = new AtomicIntegerArray(maxEntries);
        evicted = hashes;
      }
      int hash = hash(key);
      hashes.setPlain(place(hash), hash);
    }

    private boolean isEvicted(K key) {
      AtomicIntegerArray hashes = evicted;
      int hash = hash(key);
      return hashes != null && hashes.getPlain(place(hash)) == hash;
    }

    private int place(int hash) {
      return (hash >>> 1) % maxEntries;
    }

    /** A hash other than 0, which marks a free place. */
    private static int hash(Object key) {
      int hash = key.hashCode() * 0x9E3779B9;
      return hash ^ hash >>> 15 | 1;
    }

    @Override
    public void remove(K key) {
      Held<K, V> held = map.remove(key);
      if (held != null) {
        held.queue.remove(held.place);
      }
    }

    @Override
    public void clear() {
      // Not by the queues: a key is in neither of them while another thread moves it.
      map.keySet().forEach(this::remove);
    }

    @Override
    public int size() {
      return map.size();
    }
  }
}
