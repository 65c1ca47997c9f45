package io.quorate.core.transport.rpc;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.rights.ClientFacingHandler;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** An endpoint: checks what is sent, and calls the handler on the endpoint's loop. Thread-safe. */
public final class ServiceEndpoint implements Endpoint {
  private static final Logger log = LoggerFactory.getLogger(ServiceEndpoint.class);

  private final EndpointCarrier carrier;
  private final String service;
  private final int number;
  private final EventLoop loop;
  private final Scope scope;
  private final Handler handler;
  private final boolean servesClients;
  private volatile boolean closed;

  /**
   * Opens it.
   *
   * @param number stands for {@code service} on this node's connections
   */
  public ServiceEndpoint(
      EndpointCarrier carrier, String service, int number, EventLoop loop, Handler handler) {
    this.carrier = carrier;
    this.service = service;
    this.number = number;
    this.loop = Objects.requireNonNull(loop, "loop");
    this.scope = new Scope(loop, carrier.clock(), service);
    this.handler = Objects.requireNonNull(handler, "handler");
    this.servesClients = handler instanceof ClientFacingHandler;
  }

  public String service() {
    return service;
  }

  public int number() {
    return number;
  }

  public EventLoop loop() {
    return loop;
  }

  Scope scope() {
    return scope;
  }

  public boolean isClosed() {
    return closed;
  }

  @Override
  public boolean send(NodeId to, byte[] payload) {
    checkSize(payload);
    return !closed && carrier.send(this, to, payload);
  }

  @Override
  public CompletableFuture<byte[]> request(NodeId to, byte[] payload, Duration timeout) {
    checkSize(payload);
    Objects.requireNonNull(to, "to");
    if (timeout.isNegative() || timeout.isZero()) {
      throw new IllegalArgumentException("timeout must be more than 0, was " + timeout);
    }
    long now = scope.nowNanos();
    OutgoingRequest request = new OutgoingRequest(this, to, payload, now, now + nanosOf(timeout));
    if (closed) {
      request.refuse("endpoint of service " + service + " is closed");
    } else {
      carrier.request(request);
    }
    return request;
  }

  @Override
  public boolean isWritable(NodeId to) {
    return !closed && carrier.isWritable(to);
  }

  @Override
  public boolean isCrowded(NodeId to) {
    return carrier.isCrowded(to);
  }

  @Override
  public int maxPayloadBytes() {
    return carrier.maxPayloadBytes();
  }

  @Override
  public int level(NodeId peer) {
    return carrier.level(peer);
  }

  @Override
  public void flush() {
    carrier.flush();
  }

  @Override
  public byte[] array(int bytes) {
    return carrier.array(bytes);
  }

  @Override
  public void recycle(byte[] payload) {
    carrier.recycle(payload);
  }

  @Override
  public void close() {
    synchronized (this) {
      if (closed) {
        return;
      }
      closed = true;
    }
    carrier.closed(this);
  }

  void cancel(OutgoingRequest request) {
    carrier.cancel(request);
  }

  /** Gives a message to the handler; on the loop. */
  public void message(NodeId from, byte[] payload) {
    if (!closed && refusal(from).isEmpty()) {
      call("message", from, handler -> handler.onMessage(from, payload));
    }
  }

  /** Gives a request to the handler, unless its caller has given up already; on the loop. */
  public void request(Request request) {
    String refusal = closed ? "service " + service + " is closed" : refusal(request.from());
    if (!refusal.isEmpty()) {
      request.refuse(refusal);
    } else if (!request.isCancelled()) {
      try {
        handler.onRequest(request);
      } catch (Throwable e) {
        // Whatever it was, other calls, services and peers go on.
        log.error("handler failed service={} on=request peer={}", service, request.from(), e);
        request.fail("handler of service " + service + " failed: " + e.getClass().getSimpleName());
      }
      // An interrupt was meant for the call that is over.
      Thread.interrupted();
    }
  }

  private String refusal(NodeId from) {
    return servesClients ? "" : carrier.refusal(from, service);
  }

  /** Tells the handler that {@code peer} is reachable; any thread. */
  void connected(NodeId peer) {
    post("connected", peer, handler -> handler.onConnected(peer));
  }

  /** Tells the handler that the last connection with {@code peer} has gone; any thread. */
  void disconnected(NodeId peer) {
    post("disconnected", peer, handler -> handler.onDisconnected(peer));
  }

  /** Tells the handler that there is room again; any thread. */
  void writable(NodeId peer) {
    post("writable", peer, handler -> handler.onWritable(peer));
  }

  /** Always as a task of its own: the handler may be in the middle of something. */
  private void post(String what, NodeId peer, Consumer<Handler> call) {
    scope.execute(
        () -> {
          if (!closed) {
            call(what, peer, call);
          }
        });
  }

  private void call(String what, NodeId peer, Consumer<Handler> call) {
    try {
      call.accept(handler);
    } catch (Throwable e) {
      // Whatever it was, other calls, services and peers go on.
      log.error("handler failed service={} on={} peer={}", service, what, peer, e);
    }
    // An interrupt was meant for the call that is over.
    Thread.interrupted();
  }

  private void checkSize(byte[] payload) {
    Objects.requireNonNull(payload, "payload");
    if (payload.length > carrier.maxPayloadBytes()) {
      throw new IllegalArgumentException(
          "payload must be at most " + carrier.maxPayloadBytes() + " bytes, was " + payload.length);
    }
  }

  /** Longer than a century is a century: so that deadlines can be compared. */
  private static long nanosOf(Duration timeout) {
    Duration most = Duration.ofDays(36_500);
    return timeout.compareTo(most) > 0 ? most.toNanos() : timeout.toNanos();
  }
}
