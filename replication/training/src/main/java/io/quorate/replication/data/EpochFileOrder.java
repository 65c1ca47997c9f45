package io.quorate.replication.data;

import io.quorate.core.checksum.SplitMix;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;

/** The files in the order of one epoch, as one sequence of examples. Immutable. */
final class EpochFileOrder {
  private final List<ExampleIndex.File> files;

  /** The start of each file in the sequence; the last entry is the end. */
  private final long[] starts;

  /** Orders all files with examples at random, depending only on the other arguments. */
  EpochFileOrder(List<ExampleIndex.File> all, long seed, long epoch) {
    List<ExampleIndex.File> order = new ArrayList<>(all);
    order.removeIf(file -> file.examples() == 0);
    Collections.shuffle(order, random(seed, epoch, -1));
    this.files = List.copyOf(order);
    this.starts = new long[files.size() + 1];
    for (int i = 0; i < files.size(); i++) {
      starts[i + 1] = starts[i] + files.get(i).examples();
    }
  }

  /**
   * Divides whole files among shards with about the same number of examples, the largest files
   * first.
   */
  static List<List<ExampleIndex.File>> dealt(ExampleIndex index, int shards) {
    List<List<ExampleIndex.File>> dealt = new ArrayList<>();
    long[] examples = new long[shards];
    for (int shard = 0; shard < shards; shard++) {
      dealt.add(new ArrayList<>());
    }
    List<ExampleIndex.File> largest = new ArrayList<>(index.files());
    largest.sort(Comparator.comparingLong(ExampleIndex.File::examples).reversed());
    for (ExampleIndex.File file : largest) {
      int least = 0;
      for (int shard = 1; shard < shards; shard++) {
        least = examples[shard] < examples[least] ? shard : least;
      }
      examples[least] += file.examples();
      dealt.get(least).add(file);
    }
    return dealt;
  }

  /**
   * A random stream that depends only on the arguments. They are mixed, so that neighbouring seeds
   * and epochs give unrelated streams.
   */
  static Random random(long seed, long epoch, long place) {
    return new Random(SplitMix.hash(SplitMix.hash(seed, epoch) ^ place));
  }

  long examples() {
    return starts[files.size()];
  }

  /** The index of the file that contains the example at {@code place}. */
  int fileAt(long place) {
    int found = Arrays.binarySearch(starts, place);
    return found >= 0 ? found : -found - 2;
  }

  ExampleIndex.File file(int number) {
    return files.get(number);
  }

  long start(int number) {
    return starts[number];
  }
}
