package io.quorate.jackson;

import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.SequencedCollection;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import tools.jackson.databind.JavaType;

/**
 * Finds sets and maps whose order would be lost. The codec sorts them, since equal keys need equal
 * bytes. An order is part of the value if the declared type or a comparator defines it.
 */
final class CollectionOrderCheck {
  private static final Set<Class<?>> SEQUENCED =
      Set.of(SequencedCollection.class, SequencedSet.class, SequencedMap.class);

  private static final String REMEDY =
      ". Use a List if the order matters. Otherwise declare a Set or a Map without a comparator,"
          + " which has the same bytes";

  private CollectionOrderCheck() {}

  static Optional<String> loss(Map<?, ?> written, Map<?, ?> read, Supplier<JavaType> type) {
    return comparatorLoss(written, read, type)
        .or(() -> orderLoss(written, type, () -> isSameOrder(written.keySet(), read.keySet())));
  }

  /** Elements may lack {@code equals}, so they are compared by their {@code json}. */
  static Optional<String> loss(
      Set<?> written, Collection<?> read, Supplier<JavaType> type, Function<Object, String> json) {
    BooleanSupplier kept =
        () -> isSameOrder(written.stream().map(json).toList(), read.stream().map(json).toList());
    return comparatorLoss(written, read, type).or(() -> orderLoss(written, type, kept));
  }

  /** A copy without the comparator would put later elements in other places. */
  static Optional<String> comparatorLoss(Object written, Object read, Supplier<JavaType> type) {
    return hasComparator(written) && !hasComparator(read) && isSorted(type.get().getRawClass())
        ? Optional.of(" would be read without its comparator" + REMEDY)
        : Optional.empty();
  }

  private static Optional<String> orderLoss(
      Object written, Supplier<JavaType> type, BooleanSupplier kept) {
    boolean isLinked = written instanceof LinkedHashSet || written instanceof LinkedHashMap;
    boolean matters = hasComparator(written) || (isLinked && isLinked(type.get().getRawClass()));
    return matters && !kept.getAsBoolean()
        ? Optional.of(" would be read in another order" + REMEDY)
        : Optional.empty();
  }

  private static boolean isSameOrder(Collection<?> written, Collection<?> read) {
    return Arrays.equals(written.toArray(), read.toArray());
  }

  private static boolean isLinked(Class<?> declared) {
    return LinkedHashSet.class.isAssignableFrom(declared)
        || LinkedHashMap.class.isAssignableFrom(declared)
        || SEQUENCED.contains(declared);
  }

  private static boolean isSorted(Class<?> declared) {
    return SortedSet.class.isAssignableFrom(declared)
        || SortedMap.class.isAssignableFrom(declared)
        || PriorityQueue.class.isAssignableFrom(declared);
  }

  private static boolean hasComparator(Object container) {
    Comparator<?> comparator = null;
    if (container instanceof SortedSet<?> set) {
      comparator = set.comparator();
    } else if (container instanceof SortedMap<?, ?> map) {
      comparator = map.comparator();
    } else if (container instanceof PriorityQueue<?> queue) {
      comparator = queue.comparator();
    }
    return comparator != null && !comparator.equals(Comparator.naturalOrder());
  }
}
