package io.quorate.benchmarks.features;

import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.RingOptions;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Measures rings of the application's own records. */
record RingRows(Turns turns) {
  private static final int OWNERS = 3;

  private record Host(String name) {}

  List<FeatureFigure> rings() throws Exception {
    List<FeatureFigure> figures = new ArrayList<>(ring(10));
    figures.addAll(ring(1_000));
    return figures;
  }

  private List<FeatureFigure> ring(int nodes) throws Exception {
    Random random = new Random(1);
    UUID[] keys = new UUID[Turns.CALLS];
    byte[][] bytes = new byte[Turns.CALLS][16];
    for (int i = 0; i < keys.length; i++) {
      random.nextBytes(bytes[i]);
      ByteBuffer halves = ByteBuffer.wrap(bytes[i]);
      keys[i] = new UUID(halves.getLong(), halves.getLong());
    }
    List<Host> hosts = IntStream.range(0, nodes).mapToObj(i -> new Host("host-" + i)).toList();
    Host added = new Host("added");
    List<Host> more = Stream.concat(hosts.stream(), Stream.of(added)).toList();
    ConsistentHashRing<Host> ring = ConsistentHashRing.of(hosts, Host::name);
    ConsistentHashRing<Host> replicated =
        ConsistentHashRing.of(hosts, Host::name, RingOptions.defaults().withReplicas(OWNERS));
    String label = ", " + nodes + " nodes";
    return List.of(
        turns
            .compare(
                turns.calling(i -> ring.ownerOf(keys[i])),
                turns.calling(i -> ring.ownerOf(bytes[i])))
            .nanos("`ownerOf` a `UUID`" + label, "its 16 bytes"),
        turns
            .compare(
                turns.calling(i -> ring.ownersOf(bytes[i], OWNERS)),
                turns.calling(i -> replicated.ownersOf(bytes[i])))
            .nanos("`ownersOf(key, 3)`" + label, "a ring with 3 replicas"),
        turns
            .compare(
                turns.repeating(1, () -> ring.with(added)),
                turns.repeating(1, () -> ConsistentHashRing.of(more, Host::name)))
            .micros("`with(node)` and its plan" + label, "a new ring"));
  }
}
