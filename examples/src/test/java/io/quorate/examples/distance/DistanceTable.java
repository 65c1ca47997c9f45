package io.quorate.examples.distance;

import static io.quorate.examples.distance.Layout.A;
import static io.quorate.examples.distance.Layout.C;

import io.quorate.core.NodeId;
import io.quorate.core.sim.DiskOptions;
import io.quorate.examples.distance.Site.Command;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.LongStream;

/**
 * Prints the figures of transfers and operations over long links.
 *
 * <p>Arguments: {@code simulator} or {@code processes}; Mbit/s; round trips in milliseconds,
 * separated by commas; then subjects such as {@code hints}, or none for all. A repeated round trip
 * is simulated with the next seed.
 *
 * <p>Between processes, a proxy on the loopback address delays the connections; it models neither
 * packet loss nor TCP's windows. Those JVMs have a fixed heap, the parallel collector, huge pages
 * and (except for gradients) only the quick compiler; default settings are slower at 1 Gbit/s.
 */
public final class DistanceTable {
  private static final int SAMPLES = 11;

  private interface Worlds {
    World create(Subject subject, Layout layout, long seed);
  }

  private DistanceTable() {}

  public static void main(String... args) {
    Worlds worlds =
        switch (args[0]) {
          case "simulator" ->
              (subject, layout, seed) ->
                  new SimulatedWorld(subject, layout, DiskOptions.defaults(), seed);
          case "processes" ->
              (subject, layout, seed) ->
                  new ProcessWorld(subject, layout, new ProxyWiring(subject, layout));
          default -> throw new IllegalArgumentException("no world is called " + args[0]);
        };
    List<String> labels = List.of(args).subList(3, args.length);
    for (Subject subject : Subject.values()) {
      if (labels.isEmpty() || labels.contains(subject.label())) {
        print(worlds, subject, Integer.parseInt(args[1]), args[2].split(","));
      }
    }
  }

  private static void print(Worlds worlds, Subject subject, int megabits, String[] trips) {
    if (subject == Subject.LATENCIES) {
      try (World world = worlds.create(subject, Layout.threeRegions(), 1)) {
        latencies(world).forEach(System.out::println);
      }
      return;
    }
    Map<String, Long> runs = new HashMap<>();
    for (String millis : trips) {
      Layout layout = Layout.link(megabits, Integer.parseInt(millis));
      try (World world = worlds.create(subject, layout, runs.merge(millis, 1L, Long::sum))) {
        Measurement measured = Measurement.of(world, subject, layout);
        System.out.printf(
            "%-10s %4d Mbit/s %3s ms: %s%n", subject.label(), megabits, millis, measured);
      }
    }
  }

  /** The median latency of each operation in the leader's region, and in the farthest one. */
  private static List<String> latencies(World world) {
    Layout.NODES.forEach(world::start);
    world.call(A, Command.WRITE, 0);
    world.call(A, Command.QUORUM_WRITE, 0);
    // The leader moves to its preferred zone meanwhile.
    world.pause(Duration.ofSeconds(15));
    List<String> lines = new ArrayList<>();
    for (Command command :
        List.of(Command.WRITE, Command.LEASE_READ, Command.QUORUM_WRITE, Command.QUORUM_READ)) {
      lines.add(
          String.format(
              Locale.ROOT,
              "%-12s %.1f ms in eu, %.1f ms in ap",
              command,
              medianMillis(world, A, command),
              medianMillis(world, C, command)));
    }
    return lines;
  }

  private static double medianMillis(World world, NodeId node, Command command) {
    long[] nanos = LongStream.range(0, SAMPLES).map(i -> world.call(node, command, 0)).toArray();
    return LongStream.of(nanos).sorted().toArray()[SAMPLES / 2] / 1e6;
  }
}
