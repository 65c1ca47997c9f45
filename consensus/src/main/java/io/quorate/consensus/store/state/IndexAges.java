package io.quorate.consensus.store.state;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * Some indexes of a store, each with the least time since the writes up to that index began.
 *
 * <pre>
 * varint inherited index | varint count | (varint index | varint age in nanoseconds)*
 * </pre>
 *
 * @param inheritedIndex the newest change that an earlier process of the replica has stored; 0 if
 *     there is none. The writes up to it may be far older than their ages say
 */
public record IndexAges(long inheritedIndex, List<Age> ages) {
  /** All writes up to {@code index} began at least {@code nanos} ago. */
  public record Age(long index, long nanos) {}

  /** The highest index whose writes all began more than {@code nanos} ago; 0 if none is known. */
  public long olderThan(long nanos) {
    return ages.stream().filter(age -> age.nanos > nanos).mapToLong(Age::index).max().orElse(0);
  }

  /** The ages for a caller in the replica's process, whose calls follow all inherited writes. */
  public IndexAges inSameProcess() {
    List<Age> known = new ArrayList<>(ages);
    known.add(new Age(inheritedIndex, Long.MAX_VALUE));
    return new IndexAges(inheritedIndex, known);
  }

  public void write(ByteWriter out) {
    out.varint(inheritedIndex).varint(ages.size());
    ages.forEach(age -> out.varint(age.index).varint(age.nanos));
  }

  public static IndexAges read(ByteReader in) {
    long inheritedIndex = in.varint();
    List<Age> ages = new ArrayList<>();
    for (int left = in.count(2, "ages"); left > 0; left--) {
      ages.add(new Age(in.varint(), in.varint()));
    }
    return new IndexAges(inheritedIndex, ages);
  }
}
