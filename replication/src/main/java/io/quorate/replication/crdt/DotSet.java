package io.quorate.replication.crdt;

import java.util.AbstractSet;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The additions of one element of an {@link OrSet}, usually a single one. Immutable, so that the
 * versions of a set share it.
 */
final class DotSet extends AbstractSet<Dot> implements SortedSet<Dot> {
  /** Ascending, without repetitions. */
  private final List<Dot> dots;

  DotSet(Dot only) {
    this.dots = List.of(only);
  }

  private DotSet(SortedSet<Dot> sorted) {
    this.dots = List.copyOf(sorted);
  }

  static DotSet copyOf(Collection<Dot> dots) {
    return dots instanceof DotSet shared ? shared : new DotSet(new TreeSet<>(dots));
  }

  @Override
  public Iterator<Dot> iterator() {
    return dots.iterator();
  }

  @Override
  public int size() {
    return dots.size();
  }

  @Override
  public boolean contains(Object dot) {
    return dots.contains(dot);
  }

  @Override
  public Comparator<? super Dot> comparator() {
    return null;
  }

  @Override
  public Dot first() {
    return iterator().next();
  }

  @Override
  public Dot last() {
    if (dots.isEmpty()) {
      throw new NoSuchElementException("the set is empty");
    }
    return dots.get(dots.size() - 1);
  }

  @Override
  public SortedSet<Dot> subSet(Dot from, Dot to) {
    return asTree().subSet(from, to);
  }

  @Override
  public SortedSet<Dot> headSet(Dot to) {
    return asTree().headSet(to);
  }

  @Override
  public SortedSet<Dot> tailSet(Dot from) {
    return asTree().tailSet(from);
  }

  private SortedSet<Dot> asTree() {
    return Collections.unmodifiableSortedSet(new TreeSet<>(dots));
  }
}
