package io.quorate.core.identity;

import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.rights.ClientFacingHandler;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.Transport;
import io.quorate.core.transport.rpc.PeerCheckingTransport;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** A user's transport with the checks of identity and rights that the library's transports have. */
record CheckedTransport(
    Transport transport, IdentityHandshakeHandler handshakes, PeerAuthorizer rights, Clock clock)
    implements Transport, PeerCheckingTransport {
  @Override
  public Endpoint open(String service, EventLoop loop, Handler handler) {
    Endpoint endpoint =
        transport.open(
            service,
            loop,
            handler instanceof ClientFacingHandler
                ? handler
                : new Restricted(handler, rights, service));
    return new CheckedEndpoint(endpoint, handshakes, new Scope(loop, clock, service), handler);
  }

  private record Restricted(Handler handler, PeerAuthorizer rights, String service)
      implements Handler {
    @Override
    public void onMessage(NodeId from, byte[] payload) {
      if (rights.refusal(from, service).isEmpty()) {
        handler.onMessage(from, payload);
      }
    }

    @Override
    public void onRequest(Request request) {
      String refusal = rights.refusal(request.from(), service);
      if (refusal.isEmpty()) {
        handler.onRequest(request);
      } else {
        request.refuse(refusal);
      }
    }

    @Override
    public void onConnected(NodeId peer) {
      handler.onConnected(peer);
    }

    @Override
    public void onDisconnected(NodeId peer) {
      handler.onDisconnected(peer);
    }

    @Override
    public void onWritable(NodeId peer) {
      handler.onWritable(peer);
    }
  }

  @Override
  public NodeId self() {
    return transport.self();
  }

  @Override
  public Address address() {
    return transport.address();
  }

  @Override
  public void setPeer(NodeId peer, Address address) {
    transport.setPeer(peer, address);
  }

  @Override
  public void pinPeer(NodeId peer, Address address) {
    transport.pinPeer(peer, address);
  }

  @Override
  public void suggestPeer(NodeId peer, Address address) {
    transport.suggestPeer(peer, address);
  }

  @Override
  public CompletableFuture<List<NodeId>> meet(Address address) {
    return transport.meet(address);
  }

  @Override
  public String failedVisits() {
    return transport.failedVisits();
  }

  @Override
  public void forgetPeer(NodeId peer) {
    transport.forgetPeer(peer);
  }

  @Override
  public Address advertised() {
    return transport.advertised();
  }

  @Override
  public void reserveConnection(NodeId peer) {
    transport.reserveConnection(peer);
  }

  @Override
  public Optional<Instant> certificateExpiry() {
    return transport.certificateExpiry();
  }

  @Override
  public boolean isReceivingSlowly(NodeId peer) {
    return transport.isReceivingSlowly(peer);
  }

  @Override
  public boolean isLocal() {
    return transport.isLocal();
  }

  @Override
  public void removePeer(NodeId peer) {
    transport.removePeer(peer);
  }
}
