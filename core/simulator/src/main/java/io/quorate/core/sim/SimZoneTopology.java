package io.quorate.core.sim;

import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The zones of the simulated machines, the distances between zones, and shared bandwidths. */
final class SimZoneTopology {
  private final Map<NodeId, String> zones = new TreeMap<>();
  private final Map<String, Line> lines = new TreeMap<>();
  private final Map<NodeId, Port> ports = new TreeMap<>();
  private long portBitsPerSecond;

  /** One direction between two zones. */
  private static final class Line {
    final SharedBandwidth capacity = new SharedBandwidth(0);
    long distanceNanos;
  }

  private record Port(SharedBandwidth out, SharedBandwidth in) {
    void limit(long bitsPerSecond) {
      out.limit(bitsPerSecond);
      in.limit(bitsPerSecond);
    }
  }

  /**
   * The way from one machine to another.
   *
   * @param distanceNanos one way, in addition to the latency of the network's options
   * @param shared the limited capacities on the way
   */
  record Route(long distanceNanos, List<SharedBandwidth> shared) {}

  void place(NodeId node, String zone) {
    zones.put(node, zone);
  }

  Optional<String> zoneOf(NodeId node) {
    return Optional.ofNullable(zones.get(node));
  }

  void roundTrip(String one, String other, long nanos) {
    line(one, other).distanceNanos = nanos / 2;
    line(other, one).distanceNanos = nanos / 2;
  }

  void limitLine(String one, String other, long bitsPerSecond) {
    line(one, other).capacity.limit(bitsPerSecond);
    line(other, one).capacity.limit(bitsPerSecond);
  }

  void limitPort(NodeId node, long bitsPerSecond) {
    port(node).limit(bitsPerSecond);
  }

  void limitAllPorts(long bitsPerSecond) {
    portBitsPerSecond = bitsPerSecond;
    ports.values().forEach(port -> port.limit(bitsPerSecond));
  }

  Route route(NodeId from, NodeId to) {
    List<SharedBandwidth> shared = new ArrayList<>(List.of(port(from).out, port(to).in));
    long distanceNanos = 0;
    if (zones.containsKey(from) && zones.containsKey(to)) {
      Line line = line(zones.get(from), zones.get(to));
      shared.add(line.capacity);
      distanceNanos = line.distanceNanos;
    }
    return new Route(distanceNanos, shared.stream().filter(SharedBandwidth::isLimited).toList());
  }

  private Line line(String from, String to) {
    // The name of a zone contains no space.
    return lines.computeIfAbsent(from + " " + to, unused -> new Line());
  }

  private Port port(NodeId node) {
    return ports.computeIfAbsent(
        node,
        unused ->
            new Port(
                new SharedBandwidth(portBitsPerSecond), new SharedBandwidth(portBitsPerSecond)));
  }
}
