package io.quorate.core.transport.tcp;

import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.future.UninterruptibleWait;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Security;
import io.quorate.core.transport.Transport;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.Wire;
import io.quorate.core.transport.bulk.BulkTransport;
import io.quorate.core.transport.rpc.EndpointCarrier;
import io.quorate.core.transport.rpc.ListeningStatusSource;
import io.quorate.core.transport.rpc.NetworkNode;
import io.quorate.core.transport.rpc.OutgoingRequest;
import io.quorate.core.transport.rpc.ServiceEndpoint;
import io.quorate.core.transport.rpc.Services;
import java.lang.foreign.MemorySegment;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * The transport over TCP or over a {@link Wire}. Each peer has one {@link Link}, and sends its own
 * messages on a connection that it makes. Thread-safe.
 */
public final class TcpTransport
    implements Transport,
        BulkTransport,
        EndpointCarrier,
        ListeningStatusSource,
        AcceptedConnection.Acceptor {
  private static final long CLOSE_SECONDS = 1;

  /** Limit for undiscovered peers with waiting requests. Requests to further peers are refused. */
  private static final int MAX_PEERS = 10_000;

  private final TcpContext shared;
  private final Services services;
  private final NettyLoops loops;
  private final TlsContexts tls;

  /** For look-ups. Operations on all links run in the order of the peers' names. */
  private final ConcurrentMap<NodeId, Link> links = new ConcurrentHashMap<>();

  /**
   * Pending requests for the node id at an address, at most one per address. Only looked up by key.
   */
  private final ConcurrentMap<InetSocketAddress, CompletableFuture<Optional<NodeId>>> visits =
      new ConcurrentHashMap<>();

  /** The one accepted connection of each peer that has introduced itself. */
  private final SortedMap<NodeId, AcceptedConnection> accepted = new TreeMap<>();

  /** The peers that may connect beyond the limit. Only looked up. */
  private final Set<NodeId> reserved = ConcurrentHashMap.newKeySet();

  private final ChannelConnector connector;
  private final BulkConnections bulk;

  private boolean closed;

  public TcpTransport(
      NetworkNode node,
      TransportOptions options,
      NettyLoops loops,
      TransportBackgroundExecutor background) {
    this(node, options, loops, background, NEWEST_LEVEL);
  }

  /** Creates a transport that speaks all protocol versions up to {@code version}. */
  TcpTransport(
      NetworkNode node,
      TransportOptions options,
      NettyLoops loops,
      TransportBackgroundExecutor background,
      int version) {
    this.services = new Services(this);
    this.loops = loops;
    InetAddress local = options.wire().isPresent() ? null : checkedHost(options, background);
    this.tls = TlsContexts.of(options, node, background);
    this.shared =
        new TcpContext(
            node.self(),
            node.cluster(),
            version,
            node.clock().wallMillis(),
            options,
            node.clock(),
            node.random(),
            services,
            new TransportMetrics(node.metrics()),
            new TransportWarningLog(node.clock()),
            new SparePayloads(),
            new FailedVisits(),
            node.gate());
    this.bulk = new BulkConnections(shared);
    this.connector =
        local == null
            ? new WireConnector(shared, loops, tls, this)
            : new SocketConnector(shared, loops, background, tls, local, this);
  }

  private static InetAddress checkedHost(
      TransportOptions options, TransportBackgroundExecutor background) {
    InetAddress local = SocketConnector.hostToBind(options, background);
    options.peers().ifPresent(peers -> checkPeers(peers, options.security()));
    return local;
  }

  /** Refuses peers that could never be reached, rather than trying to reach them for ever. */
  private static void checkPeers(List<Address> peers, Security security) {
    for (Address peer : peers) {
      InetAddress host = TransportBackgroundExecutor.literal(peer.host());
      String problem = host == null ? "" : security.dialProblem(host);
      if (!problem.isEmpty()) {
        throw new IllegalArgumentException("peer " + peer + " cannot be reached: " + problem);
      }
    }
  }

  @Override
  public NodeId self() {
    return shared.self();
  }

  @Override
  public Address address() {
    return connector.address();
  }

  @Override
  public synchronized void setPeer(NodeId peer, Address address) {
    Objects.requireNonNull(address, "address");
    if (peer.equals(self())) {
      throw new IllegalArgumentException("peer must be another node, was " + peer + " itself");
    }
    if (closed) {
      return;
    }
    shared.gate().configured(peer);
    Link link = links.get(peer);
    if (link == null) {
      links.put(peer, newLink(peer, address, true));
    } else {
      link.moveTo(address);
    }
  }

  @Override
  public synchronized void pinPeer(NodeId peer, Address address) {
    setPeer(peer, address);
    if (!closed) {
      links.get(peer).pin();
    }
  }

  @Override
  public synchronized void suggestPeer(NodeId peer, Address address) {
    Objects.requireNonNull(address, "address");
    if (closed || peer.equals(self())) {
      return;
    }
    Link link = links.get(peer);
    if (link == null) {
      links.put(peer, newLink(peer, address, false));
    } else {
      link.suggest(address);
    }
  }

  /** {@code set} says whether {@code address}, which may be null, was set and not suggested. */
  private Link newLink(NodeId peer, Address address, boolean set) {
    return new Link(shared, connector, peer, new PeerAddresses(address, set), loops.next());
  }

  @Override
  public Optional<Instant> certificateExpiry() {
    return tls.expiry();
  }

  @Override
  public String failedVisits() {
    String own = tls.problemWithDates();
    return own.isEmpty() ? shared.failedVisits().list() : "the own " + own;
  }

  @Override
  public String refusal(NodeId peer, String service) {
    return shared.gate().refusal(peer, service);
  }

  @Override
  public synchronized boolean isReceivingSlowly(NodeId peer) {
    AcceptedConnection caller = accepted.get(peer);
    Link link = links.get(peer);
    return (caller != null && caller.isReceivingSlowly())
        || (link != null && link.isReceivingSlowly());
  }

  @Override
  public boolean isLocal() {
    return connector.isLocal();
  }

  @Override
  public Address advertised() {
    return connector.advertised();
  }

  @Override
  public Optional<String> whyNotListening() {
    return connector.whyNotListening();
  }

  @Override
  public CompletableFuture<List<NodeId>> meet(Address address) {
    NettyLoop loop = loops.next();
    NodeIdLookup meeting = new NodeIdLookup();
    try {
      NodeIdLookup.Visit visit = (to, outcome) -> greet(to, loop, outcome);
      loop.execute(() -> connector.resolve(address, loop, places -> meeting.visit(places, visit)));
    } catch (RejectedExecutionException e) {
      // The transport has closed.
      return CompletableFuture.completedFuture(List.of());
    }
    return meeting.future();
  }

  /**
   * Passes the id of the node at {@code to} to {@code outcome}, or null if there is no node.
   * Connects only if the id is not known.
   */
  private void greet(InetSocketAddress to, NettyLoop loop, Consumer<NodeId> outcome) {
    Optional<Link> known = links.values().stream().filter(link -> link.isAt(to)).findAny();
    if (known.isPresent()) {
      outcome.accept(known.get().peer());
      return;
    }
    CompletableFuture<Optional<NodeId>> found = new CompletableFuture<>();
    CompletableFuture<Optional<NodeId>> underWay = visits.putIfAbsent(to, found);
    if (underWay != null) {
      new Scope(loop, clock(), "a visit")
          .then(underWay, (node, failure) -> outcome.accept(node.orElse(null)));
      return;
    }
    Address place = SocketAddressConverter.addressOf(to);
    VisitingConnection visit =
        new VisitingConnection(
            shared,
            place,
            node -> {
              Optional<NodeId> other = Optional.ofNullable(node).filter(id -> !id.equals(self()));
              other.ifPresent(peer -> suggestPeer(peer, place));
              visits.remove(to);
              outcome.accept(other.orElse(null));
              found.complete(other);
            });
    connector.connect(to, loop, visit, (why, refused) -> visit.failed(why));
  }

  @Override
  public void forgetPeer(NodeId peer) {
    Link link = links.get(peer);
    if (link != null) {
      link.forget(() -> {
        if (links.remove(peer, link)) {
          link.close("peer " + peer + " has left", () -> {});
        }
      });
    }
  }

  @Override
  public void reserveConnection(NodeId peer) {
    reserved.add(peer);
  }

  @Override
  public int reservedConnections() {
    return reserved.size();
  }

  @Override
  public synchronized void removePeer(NodeId peer) {
    reserved.remove(peer);
    Link link = links.remove(peer);
    if (link != null) {
      link.close("peer " + peer + " was removed", () -> {});
    }
  }

  @Override
  public Endpoint open(String service, EventLoop loop, Handler handler) {
    return services.open(service, loop, handler);
  }

  @Override
  public boolean send(ServiceEndpoint from, NodeId to, byte[] payload) {
    Link link = links.get(to);
    return link != null && link.send(from, payload);
  }

  @Override
  public void request(OutgoingRequest request) {
    Link link = links.get(request.to);
    link = link == null ? awaited(request.to) : link;
    if (link == null) {
      request.refuseUnknown(self());
    } else {
      link.request(request);
    }
  }

  /**
   * A link on which requests wait until {@code peer} is found; null if this node does not discover
   * peers.
   */
  private synchronized Link awaited(NodeId peer) {
    boolean looks = !closed && shared.options().peers().isPresent() && !peer.equals(self());
    if (looks && !links.containsKey(peer) && links.size() < MAX_PEERS) {
      links.put(peer, newLink(peer, null, false));
    }
    return links.get(peer);
  }

  @Override
  public void cancel(OutgoingRequest request) {
    if (request.carriedBy instanceof Link link) {
      link.cancel(request);
    }
  }

  @Override
  public boolean isWritable(NodeId to) {
    Link link = links.get(to);
    return link != null && link.isWritable();
  }

  @Override
  public boolean isCrowded(NodeId to) {
    Link link = links.get(to);
    return link != null && link.isCrowded();
  }

  @Override
  public int level(NodeId peer) {
    Link link = links.get(peer);
    return link == null ? LOWEST_LEVEL : link.level();
  }

  @Override
  public void flush() {
    new TreeMap<>(links).values().forEach(Link::flush);
  }

  @Override
  public void closed(ServiceEndpoint endpoint) {
    services.remove(endpoint);
    new TreeMap<>(links).values().forEach(link -> link.endpointClosed(endpoint));
  }

  @Override
  public byte[] array(int bytes) {
    byte[] spare = shared.spares().find(bytes);
    return spare.length == bytes ? spare : new byte[bytes];
  }

  @Override
  public void recycle(byte[] payload) {
    shared.spares().give(payload);
  }

  @Override
  public int maxPayloadBytes() {
    return shared.limits().maxPayloadBytes();
  }

  @Override
  public Clock clock() {
    return shared.clock();
  }

  /**
   * Stops accepting, fails the pending requests and sends GOODBYE. Waits up to a second for these
   * frames to be sent, unless called on an event loop.
   */
  public void close() {
    List<AcceptedConnection> callers;
    synchronized (this) {
      if (closed) {
        return;
      }
      closed = true;
      callers = List.copyOf(accepted.values());
    }
    connector.stopListening();
    services.close();
    List<Link> leaving = List.copyOf(new TreeMap<>(links).values());
    links.clear();
    CountDownLatch open = new CountDownLatch(leaving.size() + callers.size());
    leaving.forEach(link -> link.close("transport is closed", open::countDown));
    callers.forEach(caller -> caller.goodbye(self() + " is closing", open::countDown));
    if (loops.all().stream().noneMatch(NettyLoop::inLoop)) {
      awaitGoodbyes(open);
    }
    bulk.close();
    connector.close();
    tls.close();
  }

  private void awaitGoodbyes(CountDownLatch open) {
    if (!UninterruptibleWait.await(
        TimeUnit.SECONDS.toNanos(CLOSE_SECONDS),
        nanos -> open.await(nanos, TimeUnit.NANOSECONDS))) {
      NettyLoops.log.debug("connections still open after close count={}", open.getCount());
    }
  }

  @Override
  public String admit(AcceptedConnection connection, HelloFrame hello, Runnable proceed) {
    AcceptedConnection former;
    synchronized (this) {
      if (closed) {
        return "closing";
      }
      former = accepted.get(hello.node());
      if (former != null && former.hello().incarnation() > hello.incarnation()) {
        return "a newer incarnation of " + hello.node() + " is connected";
      }
      int limit = shared.limits().maxConnections();
      boolean isExempt =
          reserved.contains(hello.node()) || shared.gate().isPrivileged(hello.node());
      if (former == null && accepted.size() >= limit && !isExempt) {
        shared.metrics().refusedConnections.increment();
        return self() + " has reached its limit of " + limit + " connections (maxConnections)";
      }
      if (former != null && former.hello().incarnation() < hello.incarnation()) {
        former.defendAgainst(connection);
        return "";
      }
      accepted.put(hello.node(), connection);
    }
    if (former == null) {
      proceed.run();
    } else {
      former.replaceBy(connection, proceed);
    }
    return "";
  }

  @Override
  public boolean reaches(NodeId peer) {
    return socketOf(peer).isPresent();
  }

  private Optional<InetSocketAddress> socketOf(NodeId peer) {
    return Optional.ofNullable(links.get(peer))
        .filter(link -> connector instanceof SocketConnector)
        .flatMap(Link::connectedTo);
  }

  @Override
  public CompletableFuture<Integer> fetch(
      NodeId peer, String service, byte[] request, MemorySegment into, Duration timeout) {
    ArgumentBounds.requireRange("request.length", request.length, 0, MAX_REQUEST_BYTES);
    BulkClient.Fetch fetch =
        new BulkClient.Fetch(request, into, timeout, new CompletableFuture<>());
    socketOf(peer)
        .ifPresentOrElse(
            address ->
                bulk.fetch(connector, new BulkConnections.Route(peer, address, service), fetch),
            () ->
                fetch.answer().completeExceptionally(new RefusedException("cannot reach " + peer)));
    return fetch.answer();
  }

  @Override
  public void acceptBulk(AcceptedConnection connection, String service) {
    if (connector instanceof SocketConnector) {
      bulk.accept(connection, service);
    } else {
      connection.close(CloseReason.HANDSHAKE_REFUSED, "bulk connections need TCP");
    }
  }

  @Override
  public void established(AcceptedConnection connection, NodeId peer) {
    Admission.proven(connection.context().channel());
    connector.advertiseLocalEndOf(connection.context().channel());
    services.connected(peer);
    Link back = links.get(peer);
    if (back != null) {
      back.heardOf(connection.hello().incarnation());
    }
  }

  @Override
  public void ended(AcceptedConnection connection) {
    HelloFrame hello = connection.hello();
    if (hello == null) {
      return;
    }
    synchronized (this) {
      accepted.remove(hello.node(), connection);
    }
    if (connection.isEstablished()) {
      services.disconnected(hello.node());
    }
  }
}
