package io.quorate.examples.regions;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.codec.Codec;
import io.quorate.examples.regions.SteadyCalls.Call;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/**
 * Writes to a quorum store in three regions, through one node and with the default timeout. The
 * writer's region is cut off for one second halfway. The figures have no goal.
 */
final class LossyWrites {
  private static final Duration HALF = Duration.ofSeconds(10);

  private LossyWrites() {}

  /** Takes no argument in region 1, which starts the others with their numbers. */
  public static void main(String... arguments) throws InterruptedException {
    if (arguments.length == 0) {
      Rig.run(LossyWrites::measure);
    }
    open(Integer.parseInt(arguments[0]));
    Thread.currentThread().join();
  }

  private static QuorumStore<String, byte[]> open(int region) {
    String initialMembers =
        RegionNode.REGIONS.stream()
            .map(each -> RegionNode.name(each) + "=" + RegionNode.address(each))
            .collect(Collectors.joining(","));
    String name = RegionNode.name(region);
    Cluster cluster =
        Cluster.open(ClusterOptions.of(name, initialMembers).withDirectory(Rig.file(name)));
    return QuorumStore.open(cluster, "store", Codec.STRING, Codec.BYTES);
  }

  private static void measure() throws Exception {
    for (int region : List.of(2, 3)) {
      Rig.in(region, Rig.java(LossyWrites.class, "" + region)).inheritIO().start();
    }
    QuorumStore<String, byte[]> store = open(1);
    store.ready().join();
    for (int perSecond : List.of(110, 200)) {
      Rig.pause(Duration.ofSeconds(5));
      byte[] value = Origin.randomBytes(20_000);
      SteadyCalls writes = new SteadyCalls(perSecond, number -> store.put("key-" + number, value));
      Rig.pause(HALF);
      Rig.cut(1, Duration.ofSeconds(1));
      Rig.pause(HALF);
      List<Call> calls = writes.stop();
      Rig.print(
          String.format(
              Locale.ROOT,
              "%d writes of 20 kB a second: %d of %d fail",
              perSecond,
              SteadyCalls.failures(calls),
              calls.size()));
    }
  }
}
