package io.quorate.resilience.cache;

import java.util.concurrent.locks.ReentrantLock;

/**
 * A linked list in insertion order. Adding, removing any element, and reading the first take
 * constant time. Thread-safe; the lock is held for a few steps.
 */
public final class InsertionOrderList<E> {
  /** An element's position, used to remove it. */
  public static final class Place<E> {
    final E element;
    // Guarded by the lock.
    private Place<E> before = this;
    private Place<E> after = this;

    Place(E element) {
      this.element = element;
    }
  }

  private final ReentrantLock lock = new ReentrantLock();

  /** The sentinel before the first and after the last element. */
  private final Place<E> end = new Place<>(null);

  private volatile int size;

  public int size() {
    return size;
  }

  public Place<E> add(E element) {
    Place<E> place = new Place<>(element);
    lock.lock();
    try {
      link(place);
    } finally {
      lock.unlock();
    }
    return place;
  }

  /** Removes an element; false if it was removed before. */
  public boolean remove(Place<E> place) {
    lock.lock();
    try {
      return unlink(place);
    } finally {
      lock.unlock();
    }
  }

  /** The first element; null if the list is empty. */
  public E first() {
    lock.lock();
    try {
      return end.after.element;
    } finally {
      lock.unlock();
    }
  }

  /** Removes the first element and returns its place; null if the list is empty. */
  Place<E> poll() {
    lock.lock();
    try {
      Place<E> first = end.after;
      return unlink(first) ? first : null;
    } finally {
      lock.unlock();
    }
  }

  private void link(Place<E> place) {
    place.before = end.before;
    place.after = end;
    end.before.after = place;
    end.before = place;
    size++;
  }

  private boolean unlink(Place<E> place) {
    if (place == end || place.after == place) {
      return false;
    }
    place.before.after = place.after;
    place.after.before = place.before;
    place.before = place;
    place.after = place;
    size--;
    return true;
  }
}
