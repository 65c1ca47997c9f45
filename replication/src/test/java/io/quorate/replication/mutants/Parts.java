package io.quorate.replication.mutants;

import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Divides the cases of a long campaign, so that its parts can run separately. */
public final class Parts {
  private static final int PARTS = Integer.getInteger("mutants.parts", 1);
  private static final int PART = Integer.getInteger("mutants.part", 0);

  private Parts() {}

  /** The cases that the system properties select; by default all of them. */
  public static <T> Stream<T> selected(Stream<T> cases) {
    List<T> all = cases.toList();
    return IntStream.range(0, all.size()).filter(i -> i % PARTS == PART).mapToObj(all::get);
  }
}
