package io.quorate.examples.distance;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.examples.regions.PlainTcp;
import io.quorate.examples.regions.Rig;
import java.io.IOException;
import java.util.List;
import java.util.Locale;

/**
 * Times the transfers of {@link DistanceTable} between two regions of the {@link Rig}, beside plain
 * TCP. The arguments are subjects such as {@code hints}. The transfers are short, so the start of
 * the receiver and the acceleration weigh heavily.
 */
final class TransfersOverTcp {
  /** A slower transfer crawls. */
  private static final double GOAL = 0.3;

  private TransfersOverTcp() {}

  public static void main(String... arguments) {
    Rig.run(() -> measure(List.of(arguments)));
  }

  private static void measure(List<String> labels) throws IOException {
    // Only the sizes and zones of the layout count, since the rig provides the link.
    Layout layout = Layout.link(100, 1);
    for (String label : labels) {
      Subject subject = Subject.valueOf(label.toUpperCase(Locale.ROOT));
      double plainSeconds = PlainTcp.seconds(Measurement.bytesOf(subject, layout));
      try (World world = new ProcessWorld(subject, layout, new RigWiring())) {
        Rig.judgeRate(label, Measurement.of(world, subject, layout).seconds(), plainSeconds, GOAL);
      }
    }
  }

  private static final class RigWiring implements Wiring {
    private static int regionOf(NodeId node) {
      return node.equals(Layout.C) ? 2 : 1;
    }

    @Override
    public ProcessBuilder process(NodeId node, Class<?> main, String... arguments) {
      return Rig.in(regionOf(node), Rig.java(main, arguments));
    }

    @Override
    public String host(NodeId node) {
      return Rig.host(regionOf(node));
    }

    @Override
    public Address route(NodeId from, NodeId to, int port) {
      return new Address(host(to), port);
    }

    @Override
    public long sentBytes() {
      return Rig.linkBytes();
    }
  }
}
