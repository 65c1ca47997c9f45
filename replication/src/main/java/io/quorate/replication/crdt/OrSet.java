package io.quorate.replication.crdt;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * A set in which an addition wins over a concurrent removal. Immutable.
 *
 * <p>Every addition has a {@link Dot}; a removal forgets the dots that it has seen, and no others.
 * What has been seen is one version vector for the whole set, so removed elements leave nothing
 * behind.
 *
 * @param dots for each element the additions that are not removed, at least one
 * @param seen all additions that are known, those removed included
 * @see <a href="https://arxiv.org/abs/1210.3368">Bieniusa et al., An optimized conflict-free
 *     replicated set</a>
 */
public record OrSet<E extends Comparable<? super E>>(
    SortedMap<E, SortedSet<Dot>> dots, VersionVector seen) {
  public OrSet {
    SortedMap<E, SortedSet<Dot>> copy = new TreeMap<>();
    copy.putAll(dots);
    copy.replaceAll((element, its) -> DotSet.copyOf(its));
    dots = Collections.unmodifiableSortedMap(copy);
  }

  /** The set of nothing. */
  public static <E extends Comparable<? super E>> OrSet<E> empty() {
    return new OrSet<E>(new TreeMap<>(), VersionVector.EMPTY);
  }

  /** The elements, in order. */
  public SortedSet<E> elements() {
    return Collections.unmodifiableSortedSet(new TreeSet<>(dots.keySet()));
  }

  /** Returns whether {@code element} is in the set. */
  public boolean contains(E element) {
    return dots.containsKey(element);
  }

  /** This with {@code element}. */
  public OrSet<E> add(Actor actor, E element) {
    Dot dot = seen.next(actor);
    SortedMap<E, SortedSet<Dot>> next = new TreeMap<>(dots);
    next.put(element, new DotSet(dot));
    return new OrSet<>(next, seen.with(dot));
  }

  /** This without {@code element}: without those of its additions that are known here. */
  public OrSet<E> remove(E element) {
    SortedMap<E, SortedSet<Dot>> next = new TreeMap<>(dots);
    next.remove(element);
    return new OrSet<>(next, seen);
  }

  /** An addition stays if both have it, or if one has it and the other has never seen it. */
  public OrSet<E> merge(OrSet<E> other) {
    SortedMap<E, SortedSet<Dot>> merged = new TreeMap<>();
    dots.forEach(
        (element, its) -> {
          SortedSet<Dot> theirs = other.dots.getOrDefault(element, Collections.emptySortedSet());
          keep(element, its.equals(theirs) ? its : surviving(its, theirs, other.seen), merged);
        });
    other.dots.forEach(
        (element, theirs) -> {
          if (!dots.containsKey(element)) {
            keep(element, surviving(Collections.emptySortedSet(), theirs, other.seen), merged);
          }
        });
    return new OrSet<>(merged, seen.join(other.seen));
  }

  /** The additions of one element that stay, given those of this set and of the other. */
  private SortedSet<Dot> surviving(
      SortedSet<Dot> ours, SortedSet<Dot> theirs, VersionVector seenByOther) {
    SortedSet<Dot> kept = new TreeSet<>(ours);
    kept.removeIf(dot -> !theirs.contains(dot) && seenByOther.contains(dot));
    theirs.stream().filter(dot -> !seen.contains(dot)).forEach(kept::add);
    return kept;
  }

  private static <E> void keep(E element, SortedSet<Dot> its, Map<E, SortedSet<Dot>> merged) {
    if (!its.isEmpty()) {
      merged.put(element, its);
    }
  }

  /** A codec, given one for elements: what was seen, then each element with its dots, in order. */
  public static <E extends Comparable<? super E>> Codec<OrSet<E>> codec(Codec<E> elements) {
    return new Codec<>() {
      @Override
      public void write(ByteWriter out, OrSet<E> set) {
        VersionVector.CODEC.write(out, set.seen);
        out.varint(set.dots.size());
        set.dots.forEach(
            (element, its) -> {
              out.block(elements.encode(element));
              out.varint(its.size());
              its.forEach(dot -> dot.write(out));
            });
      }

      @Override
      public OrSet<E> read(ByteReader in) {
        VersionVector seen = VersionVector.CODEC.read(in);
        int size = in.count(2 + Dot.MIN_BYTES, "elements");
        SortedMap<E, SortedSet<Dot>> dots = new TreeMap<>();
        Map<String, Actor> actors = new HashMap<>();
        for (int i = 0; i < size; i++) {
          E element = elements.decode(in.block());
          SortedSet<Dot> its = readDots(in, actors);
          if (its.isEmpty() || dots.put(element, its) != null) {
            throw in.malformed("an element twice or without an addition");
          }
        }
        return new OrSet<>(dots, seen);
      }
    };
  }

  private static SortedSet<Dot> readDots(ByteReader in, Map<String, Actor> actors) {
    int count = in.count(Dot.MIN_BYTES, "dots");
    if (count == 1) {
      return new DotSet(Dot.read(in, Actor.read(in, actors)));
    }
    SortedSet<Dot> dots = new TreeSet<>();
    for (int i = 0; i < count; i++) {
      dots.add(Dot.read(in, Actor.read(in, actors)));
    }
    return dots;
  }
}
