package io.quorate.resilience;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Components of one kind by name, created when first looked up. Thread-safe; a lookup takes no
 * lock.
 *
 * <p>The number of components is bounded. At the limit, the idle component that was looked up least
 * recently is evicted (approximately, by the CLOCK algorithm). If none is idle, further names share
 * one component until there is room.
 */
final class BoundedNameRegistry<P> {
  private static final Logger log = LoggerFactory.getLogger(BoundedNameRegistry.class);

  /** Limits the cost of a lookup when no component can be evicted. */
  private static final int MAX_LOOKS = 256;

  private static final class Entry<P> {
    final String name;
    final P part;

    /**
     * True if the entry was looked up since it was added or last passed over; if so, it is passed
     * over.
     */
    volatile boolean used;

    Entry(String name, P part) {
      this.name = name;
      this.part = part;
    }
  }

  private final String kind;
  private final int most;
  private final Function<String, P> factory;
  private final Predicate<P> isIdle;
  private final P overflow;
  private final ConcurrentMap<String, Entry<P>> entries = new ConcurrentHashMap<>();

  /** Guards adding and evicting. */
  private final ReentrantLock lock = new ReentrantLock();

  private final ArrayDeque<Entry<P>> rounds = new ArrayDeque<>();

  /** Entries found busy, set aside so that the search does not meet them again and again. */
  private final ArrayDeque<Entry<P>> busy = new ArrayDeque<>();

  private volatile long evicted;
  private volatile long overflows;

  /**
   * Creates an empty registry.
   *
   * @param kind the name of the components in log lines
   * @param isIdle whether a component may be evicted, because a new one would behave the same
   */
  BoundedNameRegistry(String kind, int most, Function<String, P> factory, Predicate<P> isIdle) {
    this.kind = kind;
    this.most = most;
    this.factory = factory;
    this.isIdle = isIdle;
    this.overflow = factory.apply("overflow");
  }

  P get(String name) {
    Entry<P> entry = entries.get(name);
    if (entry == null) {
      return added(Checks.name(name));
    }
    if (!entry.used) {
      entry.used = true;
    }
    return entry.part;
  }

  /** All current components, including the shared one if it has been used. */
  List<P> all() {
    List<P> parts = new ArrayList<>();
    lock.lock();
    try {
      rounds.forEach(entry -> parts.add(entry.part));
      busy.forEach(entry -> parts.add(entry.part));
    } finally {
      lock.unlock();
    }
    if (overflows > 0) {
      parts.add(overflow);
    }
    return parts;
  }

  /**
   * Runs {@code setting}, which affects new components, and {@code change} on all existing ones.
   */
  void change(Runnable setting, Consumer<P> change) {
    lock.lock();
    try {
      setting.run();
      rounds.forEach(entry -> change.accept(entry.part));
      busy.forEach(entry -> change.accept(entry.part));
      change.accept(overflow);
    } finally {
      lock.unlock();
    }
  }

  int size() {
    return entries.size();
  }

  /** The number of evicted components. */
  long evicted() {
    return evicted;
  }

  /** The number of lookups that returned the shared component. */
  long overflows() {
    return overflows;
  }

  private P added(String name) {
    lock.lock();
    try {
      Entry<P> present = entries.get(name);
      if (present != null) {
        return present.part;
      }
      if (entries.size() >= most && !evictOne()) {
        if (overflows++ == 0) {
          log.warn(
              "no room for another {}, all are in use: new names share one limit={}", kind, most);
        }
        return overflow;
      }
      Entry<P> entry = new Entry<>(name, factory.apply(name));
      entries.put(name, entry);
      rounds.add(entry);
      return entry.part;
    } finally {
      lock.unlock();
    }
  }

  /** Continues the search where it stopped; passes over recently used and busy entries. */
  private boolean evictOne() {
    for (int looked = 0; looked < MAX_LOOKS; looked++) {
      if (!busy.isEmpty() && (looked == 0 || rounds.isEmpty())) {
        Entry<P> entry = busy.poll();
        (isIdle.test(entry.part) ? rounds : busy).add(entry);
      }
      Entry<P> oldest = rounds.poll();
      if (oldest == null) {
        continue;
      }
      if (!isIdle.test(oldest.part)) {
        busy.add(oldest);
      } else if (oldest.used) {
        oldest.used = false;
        rounds.add(oldest);
      } else {
        entries.remove(oldest.name);
        evicted++;
        return true;
      }
    }
    return false;
  }
}
