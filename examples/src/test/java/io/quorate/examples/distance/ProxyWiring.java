package io.quorate.examples.distance;

import io.quorate.core.NodeId;
import io.quorate.core.process.Jvm;
import io.quorate.core.transport.Address;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Leads the connections between zones through a proxy, which has neither losses nor TCP windows.
 */
final class ProxyWiring implements Wiring {
  private static final String LOOPBACK = "127.0.0.1";

  private final Subject subject;
  private final Layout layout;
  private final DelayProxy proxy = new DelayProxy();
  private final Map<String, DelayLine> lines = new TreeMap<>();

  ProxyWiring(Subject subject, Layout layout) {
    this.subject = subject;
    this.layout = layout;
  }

  @Override
  public ProcessBuilder process(NodeId node, Class<?> main, String... arguments) {
    Jvm jvm =
        Jvm.of(
            // Growing the heap and collecting concurrently would take the cores from the transfer.
            "-Xms2g",
            "-Xmx2g",
            "-XX:+AlwaysPreTouch",
            "-XX:+UseParallelGC",
            // The optimising compilers of three new JVMs would occupy a small machine throughout.
            // Training has few loops to compile, and needs their vector instructions.
            "-XX:TieredStopAtLevel=" + (subject == Subject.GRADIENTS ? 4 : 1),
            "-XX:+IgnoreUnrecognizedVMOptions",
            "-XX:+UseTransparentHugePages",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=error");
    return jvm.process(main, arguments);
  }

  @Override
  public String host(NodeId node) {
    return LOOPBACK;
  }

  @Override
  public Address route(NodeId from, NodeId to, int port) {
    String here = layout.zones().get(from);
    String there = layout.zones().get(to);
    return here.equals(there)
        ? new Address(LOOPBACK, port)
        : new Address(
            LOOPBACK, proxy.open(port, line(here, there), line(there, here)).address().port());
  }

  private DelayLine line(String from, String to) {
    return lines.computeIfAbsent(
        from + " " + to,
        name -> DelayLine.of(layout.roundTrips().get(Set.of(from, to)), layout.bitsPerSecond()));
  }

  @Override
  public long sentBytes() {
    return lines.values().stream().mapToLong(DelayLine::bytes).sum();
  }

  @Override
  public void close() {
    proxy.close();
  }
}
