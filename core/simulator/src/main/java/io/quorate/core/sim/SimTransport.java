package io.quorate.core.sim;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.identity.Identity;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Transport;
import io.quorate.core.transport.TransportLimits;
import io.quorate.core.transport.failure.NoServiceException;
import io.quorate.core.transport.rpc.PeerCheckingTransport;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The transport of one process: connections to its peers, and the services that it has opened. */
final class SimTransport implements Transport, PeerCheckingTransport {
  private static final Pattern SERVICE = Pattern.compile("[a-zA-Z0-9._-]{1,64}");
  private static final long MIN_BACKOFF_NANOS = 50_000_000;
  private static final long MAX_BACKOFF_NANOS = 1_000_000_000;

  private final SimEnvironment owner;
  private final Simulation simulation;
  private final SimNetwork network;
  private final TreeMap<NodeId, Peer> peers = new TreeMap<>();
  private final TreeSet<NodeId> removed = new TreeSet<>();
  private final TreeMap<NodeId, Integer> connectionCounts = new TreeMap<>();
  private final TreeMap<String, SimEndpoint> endpoints = new TreeMap<>();
  private long lastRequestId;

  SimTransport(SimEnvironment owner) {
    this.owner = owner;
    this.simulation = owner.simulation();
    this.network = simulation.network();
  }

  SimNode<?> node() {
    return owner.node();
  }

  SimEnvironment owner() {
    return owner;
  }

  @Override
  public NodeId self() {
    return owner.self();
  }

  @Override
  public boolean isReceivingSlowly(NodeId peer) {
    SimNode<?> sender = simulation.findNode(peer);
    return sender != null
        && sender.isRunning()
        && network.link(sender, node()).carriesSlowFrame(simulation.timeNanos());
  }

  @Override
  public boolean isLocal() {
    return true;
  }

  @Override
  public Address address() {
    return owner.node().address();
  }

  @Override
  public void setPeer(NodeId id, Address address) {
    if (id.equals(self())) {
      throw new IllegalArgumentException("peer must be another node, was " + id + " itself");
    }
    removed.remove(id);
    Peer known = peers.get(id);
    if (known == null) {
      peers.put(id, new Peer(id, address));
    } else if (!known.address.equals(address)) {
      known.forget();
      peers.put(id, new Peer(id, address));
    }
  }

  /** Simulated machines keep their addresses. */
  @Override
  public void suggestPeer(NodeId id, Address address) {
    if (!id.equals(self()) && !peers.containsKey(id)) {
      setPeer(id, address);
    }
  }

  @Override
  public CompletableFuture<List<NodeId>> meet(Address address) {
    CompletableFuture<List<NodeId>> all = CompletableFuture.completedFuture(List.of());
    for (SimNode<?> target : network.hosts(address.host())) {
      if (target != node() && target.address().port() == address.port()) {
        all = all.thenCombine(meet(target), SimTransport::joined);
      }
    }
    return all;
  }

  private static List<NodeId> joined(List<NodeId> some, List<NodeId> others) {
    return Stream.concat(some.stream(), others.stream()).sorted().toList();
  }

  private CompletableFuture<List<NodeId>> meet(SimNode<?> target) {
    CompletableFuture<List<NodeId>> met = new CompletableFuture<>();
    long roundTripNanos =
        network.link(node(), target).latencyNanos() + network.link(target, node()).latencyNanos();
    simulation.schedule(
        simulation.nowNanos() + roundTripNanos,
        owner,
        Event.Kind.NETWORK,
        () -> {
          boolean answers =
              target.isRunning()
                  && target.process().transportOrNull() != null
                  && target.cluster().equals(node().cluster())
                  && !network.isBlocked(self(), target.id())
                  && !network.isBlocked(target.id(), self())
                  && refusalBy(target.process()).isEmpty();
          if (answers) {
            suggestPeer(target.id(), target.address());
          }
          met.complete(answers ? List.of(target.id()) : List.of());
        });
    return met;
  }

  /** The reason why the handshake with {@code called} fails; empty if it succeeds. */
  private String refusalBy(SimEnvironment called) {
    Identity own = Identity.of(owner);
    Identity other = Identity.of(called);
    String refusal = other.refusal(self(), own.credentials(), true);
    return refusal.isEmpty() ? own.refusal(called.self(), other.credentials(), false) : refusal;
  }

  @Override
  public void removePeer(NodeId id) {
    Peer peer = peers.remove(id);
    removed.add(id);
    if (peer != null) {
      peer.forget();
    }
    for (Connection connection : network.connectionsOf(this)) {
      if (connection.acceptor.transport == this && connection.dialer.node.id().equals(id)) {
        connection.acceptor.fail();
      }
    }
  }

  @Override
  public Endpoint open(String service, EventLoop loop, Handler handler) {
    if (service == null || !SERVICE.matcher(service).matches()) {
      throw new IllegalArgumentException(
          "service must be 1 to 64 of a-z A-Z 0-9 . _ -, was " + Text.quote(service));
    }
    owner.requireAlive();
    if (endpoints.containsKey(service)) {
      throw new IllegalStateException("service " + service + " is already open");
    }
    SimEndpoint endpoint = new SimEndpoint(this, service, (SimLoop) loop, handler);
    endpoints.put(service, endpoint);
    return endpoint;
  }

  void closed(SimEndpoint endpoint) {
    endpoints.remove(endpoint.service());
  }

  long nextRequestId() {
    return ++lastRequestId;
  }

  int maxFrameBytes() {
    return network.options().limits().maxPayloadBytes();
  }

  int checksum(byte[] payload) {
    return simulation.digestOfTrace().checksum(payload);
  }

  /**
   * The peer called {@code id}; null if there is none. Nodes of one simulation know each other, as
   * those of {@code Environment.local} do, unless a peer was removed or this node has moved.
   */
  private Peer peer(NodeId id) {
    Peer known = peers.get(id);
    if (known == null && !removed.contains(id) && !id.equals(self()) && !node().hasMoved()) {
      SimNode<?> node = simulation.findNode(id);
      if (node != null && node.cluster().equals(node().cluster())) {
        known = new Peer(id, SimNode.addressOf(id));
        peers.put(id, known);
      }
    }
    return known;
  }

  /** The connection by which a payload can go to {@code to} now. */
  Outgoing outgoing(NodeId to, int payloadBytes, boolean asRequest) {
    simulation.requireDriver();
    if (!owner.isAlive()) {
      return Outgoing.not("the node is closed");
    }
    Peer peer = peer(to);
    if (peer == null) {
      if (!to.equals(self())) {
        simulation.noteStranger(self(), to);
      }
      return Outgoing.not(
          to.equals(self())
              ? "a node sends nothing to itself"
              : to + " was never named, and no node of that name was started");
    }
    Connection connection = peer.connection();
    if (connection == null) {
      return Outgoing.not("no connection to " + to + peer.refusal);
    }
    TransportLimits limits = connection.acceptor.incoming.options().limits();
    if (asRequest && connection.pending.size() >= limits.maxRequestsInFlight()) {
      return Outgoing.not("too many requests in flight to " + to);
    }
    long waitingBytes = connection.queuedBytes();
    if (waitingBytes > 0 && waitingBytes + payloadBytes > limits.highWaterBytes()) {
      connection.congested = true;
    }
    return connection.congested
        ? Outgoing.not("the send queue is full for " + to)
        : new Outgoing(connection, "");
  }

  /**
   * A way to a peer.
   *
   * @param connection null if there is none
   * @param whyNot why there is none
   */
  record Outgoing(Connection connection, String whyNot) {
    static Outgoing not(String why) {
      return new Outgoing(null, why);
    }

    boolean isPossible() {
      return connection != null;
    }
  }

  void send(Connection connection, Frame frame) {
    connection.waitingBytes += frame.size();
    if (connection.isEstablished()) {
      connection.dialer.transmit(frame);
    } else {
      connection.unsent.add(frame);
    }
  }

  int level(NodeId to) {
    Peer peer = peer(to);
    return peer == null || peer.dialled == null ? node().lowestVersion() : peer.dialled.level();
  }

  /** Returns whether the machine of {@code to} has refused the last connection. */
  boolean isNotListening(NodeId to) {
    Peer peer = peers.get(to);
    return peer != null && peer.dialled == null && peer.notListening;
  }

  boolean isWritable(NodeId to) {
    Peer peer = peer(to);
    return peer != null && (peer.dialled == null || !peer.dialled.congested);
  }

  boolean isCrowded(NodeId to) {
    Peer peer = peer(to);
    if (peer == null || peer.dialled == null) {
      return false;
    }
    TransportLimits limits = peer.dialled.acceptor.incoming.options().limits();
    return peer.dialled.queuedBytes() > limits.highWaterBytes() / 2;
  }

  /** A frame has arrived at this process. */
  void receive(Connection.Side side, Frame frame) {
    if (frame.payload().length > 0 && checksum(frame.payload()) != frame.checksum()) {
      throw new AssertionError(
          "payload from " + side.peer().id() + " was modified after it was sent");
    }
    Connection connection = side.connection();
    switch (frame.kind()) {
      case MESSAGE -> {
        SimEndpoint endpoint = endpoints.get(frame.service());
        if (endpoint != null) {
          endpoint.onMessage(side.peer().id(), frame.payload().clone());
        }
      }
      case REQUEST -> serve(side, frame);
      case CANCEL -> {
        SimRequest request = connection.serving.remove(frame.id());
        if (request != null) {
          request.cancel();
        }
      }
      case RESPONSE, REFUSED, FAILED -> {
        SimEndpoint.Pending pending = connection.pending.remove(frame.id());
        if (pending != null) {
          pending.answer(frame);
        }
      }
      default -> throw new AssertionError("unhandled frame " + frame.kind());
    }
  }

  private void serve(Connection.Side side, Frame frame) {
    SimRequest request = new SimRequest(this, side, frame);
    side.connection().serving.put(frame.id(), request);
    SimEndpoint endpoint = endpoints.get(frame.service());
    if (endpoint == null) {
      request.refuse(NoServiceException.reason(frame.service()));
    } else {
      endpoint.onRequest(request);
    }
  }

  void accepted(Connection connection) {
    NodeId id = connection.dialer.node.id();
    count(id, 1);
    Peer peer = peers.get(id);
    if (peer != null) {
      peer.heardOf();
    }
  }

  void lostAccepted(Connection connection) {
    count(connection.dialer.node.id(), -1);
  }

  void lostDialled(Connection connection) {
    NodeId id = connection.acceptor.node.id();
    Peer peer = peers.get(id);
    if (peer != null && peer.dialled == connection) {
      peer.lost();
    }
    List<SimEndpoint.Pending> failed = new ArrayList<>(connection.pending.values());
    connection.pending.clear();
    failed.forEach(pending -> pending.disconnected(connection.isEstablished()));
    connection.unsent.clear();
    if (connection.isEstablished()) {
      count(id, -1);
    }
    if (connection.congested) {
      connection.congested = false;
      writable(connection);
    }
  }

  void writable(Connection connection) {
    NodeId peer = connection.acceptor.node.id();
    tell((handler, id) -> handler.onWritable(id), peer);
  }

  /** The process ends in an orderly way: what waits for answers is told. */
  void close() {
    new ArrayList<>(endpoints.values()).forEach(SimEndpoint::close);
  }

  /** The process ends. */
  void die(boolean silently) {
    for (Connection connection : network.connectionsOf(this)) {
      for (Connection.Side side : connection.sides()) {
        if (side.transport == this && side.open) {
          side.die(silently);
        }
      }
    }
  }

  private void count(NodeId peer, int change) {
    int before = connectionCounts.getOrDefault(peer, 0);
    connectionCounts.put(peer, before + change);
    if (before == 0 && change > 0) {
      tell((handler, id) -> handler.onConnected(id), peer);
    } else if (before + change == 0) {
      tell((handler, id) -> handler.onDisconnected(id), peer);
    }
  }

  private void tell(BiConsumer<Handler, NodeId> notice, NodeId peer) {
    if (owner.isAlive()) {
      endpoints.values().forEach(endpoint -> endpoint.tell(notice, peer));
    }
  }

  /** Another node as this one knows it. */
  private final class Peer {
    private final NodeId id;
    private final Address address;
    private Connection dialled;
    private long backoffNanos = MIN_BACKOFF_NANOS;
    private boolean waiting;
    private boolean forgotten;
    private boolean notListening;

    /** Why it was not let in, or empty. */
    private String refusal = "";

    Peer(NodeId id, Address address) {
      this.id = id;
      this.address = address;
    }

    /** The connection, made if there is none; null while waiting to try again. */
    Connection connection() {
      if (dialled == null && !waiting) {
        dial();
      }
      return dialled;
    }

    private void dial() {
      notListening = false;
      SimNode<?> target = network.host(address.host());
      if (target == null) {
        retryLater();
        return;
      }
      Connection connection = new Connection(network, SimTransport.this, target);
      dialled = connection;
      network.add(connection);
      long nowNanos = simulation.stampNanos();
      network.deliver(
          target,
          connection.acceptor.incoming.streamArrivalNanos(nowNanos, 1),
          0,
          () -> hello(connection, target));
      simulation.schedule(
          nowNanos + network.options().idleTimeout().toNanos(),
          owner,
          Event.Kind.NETWORK,
          () -> {
            if (connection.dialer.open && !connection.isEstablished()) {
              connection.dialer.fail();
            }
          });
    }

    /** The hello has reached the other machine. */
    private void hello(Connection connection, SimNode<?> target) {
      if (connection.acceptor.incoming.isBlocked(simulation.timeNanos())) {
        return;
      }
      SimTransport accepting = target.isRunning() ? target.process().transportOrNull() : null;
      boolean understood = target.versionWith(node()) > 0;
      refusal = understood ? "" : ", which " + target.versions();
      boolean isCalled =
          accepting != null && target.id().equals(id) && target.address().equals(address)
              && target.cluster().equals(node().cluster()) && understood;
      String foreign = isCalled ? refusalBy(target.process()) : "";
      refusal += foreign.isEmpty() ? "" : ": " + foreign;
      boolean isWanted = isCalled && foreign.isEmpty();
      if (isWanted && connection.dialer.open) {
        connection.accept(accepting);
      }
      network.deliver(
          owner.node(),
          connection.dialer.incoming.streamArrivalNanos(simulation.timeNanos(), 1),
          0,
          () -> helloAnswered(connection, isWanted, accepting != null));
    }

    private void helloAnswered(Connection connection, boolean accepted, boolean listens) {
      if (!connection.dialer.open
          || connection.dialer.incoming.isBlocked(simulation.timeNanos())) {
        return;
      }
      if (accepted) {
        connection.establish();
        backoffNanos = MIN_BACKOFF_NANOS;
        count(id, 1);
      } else {
        notListening = !listens;
        connection.dialer.shut();
      }
    }

    private void lost() {
      dialled = null;
      retryLater();
    }

    private void retryLater() {
      waiting = true;
      long delayNanos = network.jitter(backoffNanos);
      backoffNanos = Math.min(MAX_BACKOFF_NANOS, 2 * backoffNanos);
      simulation.schedule(
          simulation.nowNanos() + delayNanos,
          owner,
          Event.Kind.NETWORK,
          () -> {
            waiting = false;
            if (!forgotten && dialled == null) {
              dial();
            }
          });
    }

    /** It has connected to this node: it is there, so there is nothing to wait for. */
    private void heardOf() {
      if (waiting && !forgotten) {
        waiting = false;
        backoffNanos = MIN_BACKOFF_NANOS;
        dial();
      }
    }

    private void forget() {
      forgotten = true;
      waiting = true;
      if (dialled != null) {
        dialled.problem = "the peer was removed";
        dialled.dialer.fail();
      }
    }
  }
}
