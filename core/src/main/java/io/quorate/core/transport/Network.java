package io.quorate.core.transport;

import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.Text;
import io.quorate.core.transport.tcp.TransportBackgroundExecutor;
import io.quorate.core.transport.tcp.NettyLoops;
import io.quorate.core.transport.tcp.TcpTransport;
import io.quorate.core.transport.tcp.UdpDatagrams;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/**
 * The connection of one node to the network: its event loops and, on them, its transport and
 * datagrams. Made by an {@link io.quorate.core.Environment}, from which everybody else takes the
 * parts. Thread-safe.
 *
 * @hidden
 */
public final class Network implements AutoCloseable {
  private final Function<String, EventLoop> loopByName;
  private final List<EventLoop> loops;
  private final Transport transport;
  private final Datagrams datagrams;
  private final List<Runnable> closers;

  /**
   * The identity of a node on the network, and its resources.
   *
   * @param self the node
   * @param cluster the name of its cluster; only nodes of the same cluster talk to each other
   * @param loops how many event loops to run; 1 to 1,024
   * @param clock the node's
   * @param metrics the node's
   * @param random chance for back-off and nonces
   * @param gate admits the peers
   * @hidden
   */
  public record Node(
      NodeId self,
      String cluster,
      int loops,
      Clock clock,
      Metrics metrics,
      RandomGenerator random,
      Gate gate) {
    public Node {
      Objects.requireNonNull(self, "self");
      Text.requireName("cluster", cluster);
      if (loops < 1 || loops > 1_024) {
        throw new IllegalArgumentException("loops must be 1 to 1024, was " + loops);
      }
      Objects.requireNonNull(clock, "clock");
      Objects.requireNonNull(metrics, "metrics");
      Objects.requireNonNull(random, "random");
      Objects.requireNonNull(gate, "gate");
    }
  }

  /**
   * The checks of peers and of their calls. Thread-safe; its methods must not block.
   *
   * @hidden
   */
  public interface Gate {
    /** The bytes that this node presents to its peers; at most 512. */
    default byte[] credentials() {
      return new byte[0];
    }

    /**
     * The reason to refuse {@code peer}, whose name and certificate have been checked; empty if
     * there is none.
     *
     * @param credentials empty if the peer has presented none
     * @param incoming true if the peer has made the connection
     */
    default String refusal(NodeId peer, byte[] credentials, boolean incoming) {
      return "";
    }

    /** Returns whether a peer that was admitted with {@code credentials} has proved a copy. */
    default boolean isSuperseded(NodeId peer, byte[] credentials) {
      return false;
    }

    /** Returns whether {@code peer} may connect even if clients have used up the connections. */
    default boolean isPrivileged(NodeId peer) {
      return false;
    }

    /** The reason why {@code peer} may not use {@code service}; empty if there is none. */
    default String refusal(NodeId peer, String service) {
      return "";
    }
  }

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
  public static Network sockets(Node node, TransportOptions given) {
    TransportOptions options =
        given.withLimits(given.limits().fittedTo(Runtime.getRuntime().maxMemory()));
    NettyLoops loops = startLoops(node);
    TransportBackgroundExecutor background = new TransportBackgroundExecutor("quorate-" + node.self() + "-background");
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

  /** Joins {@code network} within this JVM. */
  public static Network inMemory(Node node, TransportOptions options, InMemoryNetwork network) {
    InMemoryTransport transport = new InMemoryTransport(network, node, options);
    InMemoryDatagrams datagrams = new InMemoryDatagrams(network);
    return on(
        startLoops(node), transport, datagrams, List.of(transport::close, datagrams::close));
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

  private static NettyLoops startLoops(Node node) {
    return new NettyLoops(
        "quorate-" + node.self() + "-", node.loops(), node.clock()::monotonicNanos);
  }
}
