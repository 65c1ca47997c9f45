package io.quorate.core.launch;

import io.quorate.core.EventLoop;
import io.quorate.core.argument.Text;
import io.quorate.core.transport.Datagrams;
import io.quorate.core.transport.InMemoryNetwork;
import io.quorate.core.transport.Transport;
import io.quorate.core.transport.TransportLimits;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.memory.InMemoryDatagrams;
import io.quorate.core.transport.memory.InMemoryTransport;
import io.quorate.core.transport.rpc.NetworkNode;
import io.quorate.core.transport.tcp.NettyLoops;
import io.quorate.core.transport.tcp.TcpTransport;
import io.quorate.core.transport.tcp.TransportBackgroundExecutor;
import io.quorate.core.transport.tcp.UdpDatagrams;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * The connection of one node to the network: its event loops and, on them, its transport and
 * datagrams. Made by an {@link io.quorate.core.Environment}, from which everybody else takes the
 * parts. Thread-safe.
 */
public final class Network implements AutoCloseable {
  private static final int LEAST_WATER_BYTES = 256 << 10;

  private final Function<String, EventLoop> loopByName;
  private final List<EventLoop> loops;
  private final Transport transport;
  private final Datagrams datagrams;
  private final List<Runnable> closers;

  private Network(
      Function<String, EventLoop> loopByName,
      List<EventLoop> loops,
      Transport transport,
      Datagrams datagrams,
      List<Runnable> closers) {
    this.loopByName = loopByName;
    this.loops = loops;
    this.transport = transport;
    this.datagrams = datagrams;
    this.closers = closers;
  }

  /**
   * Listens on TCP.
   *
   * @throws IllegalArgumentException if the listen address may not be used without TLS, or the TLS
   *     files cannot be used
   * @throws IllegalStateException if the listen address is in use
   */
  public static Network sockets(NetworkNode node, TransportOptions given) {
    TransportOptions options =
        given.withLimits(fitted(given.limits(), Runtime.getRuntime().maxMemory()));
    NettyLoops loops = startLoops(node);
    TransportBackgroundExecutor background =
        new TransportBackgroundExecutor("quorate-" + node.self() + "-background");
    try {
      TcpTransport transport = new TcpTransport(node, options, loops, background);
      UdpDatagrams datagrams = new UdpDatagrams(loops, background, options.security());
      return on(
          loops,
          transport,
          datagrams,
          List.of(transport::close, datagrams::close, background::close));
    } catch (RuntimeException e) {
      background.close();
      loops.close();
      throw e;
    }
  }

  /**
   * Lowers the limits for a small heap: the queue for one peer takes at most a sixty-fourth of the
   * heap, and the requests of one peer a sixteenth.
   */
  private static TransportLimits fitted(TransportLimits limits, long heapBytes) {
    int high = (int) Math.min(limits.highWaterBytes(), Math.max(LEAST_WATER_BYTES, heapBytes / 64));
    long affordableBytes = Math.max(limits.maxPayloadBytes(), heapBytes / 16);
    return new TransportLimits(
        limits.maxPayloadBytes(),
        high,
        Math.min(limits.lowWaterBytes(), Math.max(1, high / 2)),
        limits.maxRequestsInFlight(),
        (int) Math.min(limits.maxRequestBytesInFlight(), affordableBytes),
        limits.maxConnections(),
        limits.maxHandshakesPerAddress());
  }

  /** Joins {@code network} within this JVM. */
  public static Network inMemory(
      NetworkNode node, TransportOptions options, InMemoryNetwork network) {
    InMemoryTransport transport = new InMemoryTransport(network, node, options);
    InMemoryDatagrams datagrams = new InMemoryDatagrams(network);
    return on(startLoops(node), transport, datagrams, List.of(transport::close, datagrams::close));
  }

  /** The event loop called {@code name}: the same for the same name. */
  public EventLoop eventLoop(String name) {
    return loopByName.apply(Text.requireName("event loop name", name));
  }

  /** All event loops. */
  public List<EventLoop> eventLoops() {
    return loops;
  }

  public Transport transport() {
    return transport;
  }

  public Datagrams datagrams() {
    return datagrams;
  }

  /**
   * Closes connections and sockets, then ends the loops. What the loops were given before is done
   * first: components that were closed just now may have a last word to say. May be called twice.
   */
  @Override
  public void close() {
    closers.forEach(Runnable::run);
  }

  private static Network on(
      NettyLoops loops, Transport transport, Datagrams datagrams, List<Runnable> closers) {
    List<Runnable> steps = new ArrayList<>();
    steps.add(loops::settle);
    steps.addAll(closers);
    steps.add(loops::close);
    return new Network(loops::named, List.copyOf(loops.all()), transport, datagrams, steps);
  }

  private static NettyLoops startLoops(NetworkNode node) {
    return new NettyLoops(
        "quorate-" + node.self() + "-", node.loops(), node.clock()::monotonicNanos);
  }
}
