package io.quorate.core.transport.memory;

import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Transport;
import io.quorate.core.transport.TransportLimits;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.rpc.EndpointCarrier;
import io.quorate.core.transport.rpc.NetworkNode;
import io.quorate.core.transport.rpc.OutgoingRequest;
import io.quorate.core.transport.rpc.PeerGate;
import io.quorate.core.transport.rpc.ServiceEndpoint;
import io.quorate.core.transport.rpc.Services;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;

/** The transport of one node within one JVM. Thread-safe. */
public final class InMemoryTransport implements Transport, EndpointCarrier, AutoCloseable {
  private final InMemoryAddressTable network;
  private final NodeId self;
  private final String cluster;
  private final PeerGate gate;
  private final TransportLimits limits;
  private final Clock clock;
  private final Address address;
  private final Services services = new Services(this);
  private final ConcurrentSkipListMap<NodeId, Address> peers = new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<NodeId, Address> suggested = new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<NodeId, InMemoryLink> links = new ConcurrentSkipListMap<>();
  private final List<InMemoryLink> incoming = new CopyOnWriteArrayList<>();
  private volatile boolean closed;

  public InMemoryTransport(InMemoryAddressTable network, NetworkNode node, TransportOptions options) {
    this.network = network;
    this.self = node.self();
    this.cluster = node.cluster();
    this.gate = node.gate();
    this.limits = options.limits();
    this.clock = node.clock();
    this.address = network.listen(options.listen(), this);
  }

  @Override
  public NodeId self() {
    return self;
  }

  @Override
  public boolean isLocal() {
    return true;
  }

  @Override
  public Address address() {
    return address;
  }

  @Override
  public void setPeer(NodeId peer, Address address) {
    Objects.requireNonNull(address, "address");
    requireOther(peer);
    Address former = peers.put(peer, address);
    if (former != null && !former.equals(address)) {
      drop(peer, "address of " + peer + " has changed");
    }
  }

  @Override
  public void suggestPeer(NodeId peer, Address address) {
    if (!peer.equals(self)) {
      suggested.put(peer, address);
    }
  }

  @Override
  public CompletableFuture<List<NodeId>> meet(Address address) {
    InMemoryTransport other = network.transportAt(address);
    if (other == null || other == this || !other.accepts(this, other.self)) {
      return CompletableFuture.completedFuture(List.of());
    }
    suggestPeer(other.self, address);
    return CompletableFuture.completedFuture(List.of(other.self));
  }

  @Override
  public void removePeer(NodeId peer) {
    peers.remove(peer);
    suggested.remove(peer);
    drop(peer, "peer " + peer + " was removed");
  }

  @Override
  public Endpoint open(String service, EventLoop loop, Handler handler) {
    return services.open(service, loop, handler);
  }

  @Override
  public boolean send(ServiceEndpoint from, NodeId to, byte[] payload) {
    InMemoryLink link = linkTo(to);
    return link != null && link.send(from.service(), payload);
  }

  @Override
  public void request(OutgoingRequest request) {
    InMemoryLink link = linkTo(request.to);
    if (link != null) {
      link.request(request);
    } else if (peers.containsKey(request.to) || suggested.containsKey(request.to)) {
      request.refuse("cannot reach " + request.to);
    } else {
      request.refuseUnknown(self);
    }
  }

  @Override
  public void cancel(OutgoingRequest request) {
    if (request.carriedBy instanceof InMemoryLink link) {
      link.cancel(request);
    }
  }

  @Override
  public boolean isWritable(NodeId to) {
    InMemoryLink link = linkTo(to);
    return link != null && link.isWritable();
  }

  @Override
  public boolean isCrowded(NodeId to) {
    InMemoryLink link = linkTo(to);
    return link != null && link.isCrowded();
  }

  @Override
  public void closed(ServiceEndpoint endpoint) {
    services.remove(endpoint);
    String reason = "endpoint of service " + endpoint.service() + " was closed";
    links.values().forEach(link -> link.fail(endpoint, reason));
  }

  @Override
  public int maxPayloadBytes() {
    return limits.maxPayloadBytes();
  }

  @Override
  public int level(NodeId peer) {
    return NEWEST_LEVEL;
  }

  @Override
  public String refusal(NodeId peer, String service) {
    return gate.refusal(peer, service);
  }

  @Override
  public Clock clock() {
    return clock;
  }

  @Override
  public void close() {
    synchronized (this) {
      if (closed) {
        return;
      }
      closed = true;
    }
    network.unlisten(address, this);
    services.close();
    links.keySet().forEach(peer -> drop(peer, "transport is closed"));
    incoming.forEach(link -> link.from().drop(self, self + " has closed the connection"));
  }

  TransportLimits limits() {
    return limits;
  }

  Services services() {
    return services;
  }

  /** The link to {@code peer}, made now if it can be; null if it cannot. */
  private InMemoryLink linkTo(NodeId peer) {
    InMemoryLink link = links.get(peer);
    return link != null ? link : connect(peer);
  }

  private synchronized InMemoryLink connect(NodeId peer) {
    InMemoryTransport target = at(peers.get(peer), peer);
    target = target == null ? at(suggested.get(peer), peer) : target;
    if (target == null) {
      return null;
    }
    InMemoryLink link = links.get(peer);
    if (link != null) {
      return link;
    }
    link = new InMemoryLink(this, target);
    links.put(peer, link);
    target.incoming.add(link);
    services.connected(peer);
    target.services.connected(self);
    if (target.closed) {
      // It may have looked for its incoming links before this one was there.
      drop(peer, peer + " has closed the connection");
      return null;
    }
    return link;
  }

  /** The transport of {@code peer}, if it is at {@code where} and takes connections; or null. */
  private InMemoryTransport at(Address where, NodeId peer) {
    InMemoryTransport target = where == null ? null : network.transportAt(where);
    return target != null && target.accepts(this, peer) ? target : null;
  }

  private boolean accepts(InMemoryTransport from, NodeId as) {
    return !closed
        && !from.closed
        && self.equals(as)
        && cluster.equals(from.cluster)
        && gate.refusal(from.self, from.gate.credentials(), true).isEmpty()
        && from.gate.refusal(self, gate.credentials(), false).isEmpty();
  }

  private void drop(NodeId peer, String reason) {
    InMemoryLink link;
    synchronized (this) {
      link = links.remove(peer);
      if (link == null) {
        return;
      }
      link.to().incoming.remove(link);
      services.disconnected(peer);
      link.to().services.disconnected(self);
    }
    link.close(reason);
  }

  private void requireOther(NodeId peer) {
    if (peer.equals(self)) {
      throw new IllegalArgumentException("peer must be another node, was " + peer + " itself");
    }
  }
}
