package io.quorate.consensus.bench;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * Measures the cost of a write as a strong store grows: {@code RaftGrowth DIRECTORY SECONDS
 * [GROUPS..]}. One parameter grows at a time; the others stay at 20,000 keys, values of 100 B,
 * three members and one group. All members are in this JVM, so the work of a write grows with their
 * number. If numbers of groups are given, only these are measured.
 */
public final class RaftGrowth {
  private static final int DEPTH = 256;
  private static final int USUAL_KEYS = 20_000;
  private static final int USUAL_BYTES = 100;

  private final Path directory;
  private final double seconds;

  private RaftGrowth(Path directory, double seconds) {
    this.directory = directory;
    this.seconds = seconds;
  }

  public static void main(String[] arguments) throws Exception {
    RaftGrowth run = new RaftGrowth(Path.of(arguments[0]), Double.parseDouble(arguments[1]));
    // An extra run without output, so that the first row is not that of a cold virtual machine.
    run.measure(3, 1, USUAL_KEYS, USUAL_BYTES);
    System.out.println("| | | puts/s | p50 ms | CPU us a put |");
    System.out.println("| --- | --- | --- | --- | --- |");
    int[] chosen = Arrays.stream(arguments).skip(2).mapToInt(Integer::parseInt).toArray();
    if (chosen.length == 0) {
      run.growOneGroup();
    }
    for (int groups : chosen.length == 0 ? new int[] {1, 10, 100, 1_000} : chosen) {
      run.print("groups", groups, run.measure(3, groups, USUAL_KEYS, USUAL_BYTES));
    }
    Disk.delete(run.directory);
    System.exit(0);
  }

  private void growOneGroup() throws Exception {
    for (int keys : new int[] {2_000, USUAL_KEYS, 200_000, 2_000_000}) {
      print("keys", keys, measure(3, 1, keys, USUAL_BYTES));
    }
    for (int bytes : new int[] {USUAL_BYTES, 1_000, 10_000, 100_000}) {
      print("bytes of a value", bytes, measure(3, 1, 2_000, bytes));
    }
    for (int members : new int[] {1, 3, 5, 7}) {
      print("members", members, measure(members, 1, USUAL_KEYS, USUAL_BYTES));
    }
  }

  private void print(String what, int size, Load.Outcome outcome) {
    System.out.printf(
        Locale.ROOT,
        "| %s | %,d | %,.0f | %.2f | %.1f |%n",
        what,
        size,
        outcome.perSecond(),
        outcome.p50Millis(),
        outcome.cpuMicrosPerOp());
  }

  private Load.Outcome measure(int members, int groups, int keys, int bytes) throws Exception {
    Disk.delete(directory);
    Files.createDirectories(directory);
    String[] names = IntStream.range(0, members).mapToObj(i -> "n" + i).toArray(String[]::new);
    List<Environment> environments = Environment.local(directory, names);
    List<NodeId> ids = environments.stream().map(Environment::self).toList();
    try {
      List<List<ConsistentStore<Long, byte[]>>> all =
          IntStream.range(0, groups).mapToObj(i -> open(environments, ids, "g" + i)).toList();
      List<ConsistentStore<Long, byte[]>> leaders = new ArrayList<>();
      for (List<ConsistentStore<Long, byte[]>> group : all) {
        group.get(0).put(0L, new byte[1]).get(30, TimeUnit.SECONDS);
      }
      all.forEach(group -> leaders.add(Mesh.leader(group)));
      SplittableRandom random = new SplittableRandom(1);
      byte[] value = new byte[bytes];
      random.nextBytes(value);
      long[] next = new long[1];
      Load.Operation put =
          slot -> {
            long key = next[0] < keys ? next[0] : random.nextLong(keys);
            next[0]++;
            return leaders.get((int) (key % groups)).put(key, value);
          };
      Load.runWhile(DEPTH, () -> next[0] < keys, put);
      Load.run(DEPTH, seconds, put);
      return Load.run(DEPTH, seconds, put);
    } finally {
      environments.forEach(Environment::close);
    }
  }

  private static List<ConsistentStore<Long, byte[]>> open(
      List<Environment> environments, List<NodeId> ids, String group) {
    List<ConsistentStore<Long, byte[]>> stores = new ArrayList<>();
    for (Environment environment : environments) {
      stores.add(ConsistentStore.open(Raft.open(environment), group, ids, Codec.LONG, Codec.BYTES));
    }
    return stores;
  }
}
