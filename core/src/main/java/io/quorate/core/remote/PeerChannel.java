package io.quorate.core.remote;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.flow.RoundTripHistory;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.Transport;
import io.quorate.core.transport.failure.PeerRefusedException;
import io.quorate.core.transport.rpc.EndpointCarrier;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Carries the payloads of one service to any node, including this one, within the budgets of this
 * node. Use {@link PeerService} instead, unless the handler needs the {@link Request} itself or the
 * sender builds its payloads in place. Thread-safe.
 *
 * <p>The methods named {@code admitted} are for senders whose queue or window has drawn on the
 * budget already. They add no work to the transport's own.
 */
public final class PeerChannel implements AutoCloseable {
  /** The largest payload of {@link Traffic#CONTROL}. */
  static final int MAX_CONTROL_BYTES = 64 << 10;

  private final NodeId self;
  private final Scope scope;
  private final Handler handler;
  private final TrafficGate gate;
  private final RoundTripHistory roundTrips;
  private final Endpoint endpoint;

  private PeerChannel(
      Environment environment,
      Transport transport,
      String service,
      EventLoop loop,
      Handler handler) {
    this.self = environment.self();
    this.scope = new Scope(loop, environment.clock(), service);
    this.handler = handler;
    this.gate = new TrafficGate(environment, scope);
    this.roundTrips = RoundTripHistory.of(environment);
    this.endpoint =
        transport.open(
            service, loop, handler == Handler.NONE ? handler : LevelProbe.responding(handler));
  }

  /**
   * Opens {@code service} on this node. The handler runs and all futures complete on {@code loop},
   * as for an {@link Endpoint}.
   *
   * @throws IllegalStateException if the service is open already, or the transport is closed
   */
  public static PeerChannel open(
      Environment environment, String service, EventLoop loop, Handler handler) {
    return open(environment, environment.transport(), service, loop, handler);
  }

  /** As the other method, on a transport that has replaced the one of {@code environment}. */
  public static PeerChannel open(
      Environment environment,
      Transport transport,
      String service,
      EventLoop loop,
      Handler handler) {
    return new PeerChannel(environment, transport, service, loop, handler);
  }

  /** As {@link Endpoint#request}, for {@link Traffic#CONTROL}. */
  public CompletableFuture<byte[]> request(NodeId to, byte[] payload, Duration timeout) {
    return request(to, payload, timeout, Traffic.CONTROL, 0);
  }

  /** As {@link #request(NodeId, byte[], Duration)}, with the time-out that the peer needs. */
  public CompletableFuture<byte[]> request(NodeId to, byte[] payload, RequestTimeouts timeouts) {
    return request(to, payload, timeouts, Traffic.CONTROL, 0);
  }

  /**
   * As {@link Endpoint#request}, once the budget for {@code traffic} has room. The request is
   * refused if {@code timeout} passes before that.
   *
   * @param answerBytes the expected size of the answer
   */
  public CompletableFuture<byte[]> request(
      NodeId to, byte[] payload, Duration timeout, Traffic traffic, int answerBytes) {
    return isHeld(to, payload, traffic, answerBytes)
        ? hold(to, payload, timeout, traffic, answerBytes)
        : requestNow(to, payload, timeout, traffic);
  }

  private CompletableFuture<byte[]> requestNow(
      NodeId to, byte[] payload, Duration timeout, Traffic traffic) {
    if (traffic != Traffic.CONTROL) {
      return requestAdmitted(to, payload, timeout);
    }
    long sentNanos = scope.nowNanos();
    CompletableFuture<byte[]> answer = requestAdmitted(to, payload, timeout);
    // The caller gets the original future, so it sees a failure and can cancel the request.
    answer.whenComplete((bytes, failure) -> {
      if (failure == null) {
        roundTrips.add(to, scope.nowNanos() - sentNanos);
      }
    });
    return answer;
  }

  /**
   * As a request of {@link Traffic#FOREGROUND}, except that a small payload does not overtake the
   * waiting ones: for commands that the peer accepts only in their order. Call it on the loop.
   */
  public CompletableFuture<byte[]> requestInOrder(NodeId to, byte[] payload, Duration timeout) {
    return to.equals(self) || payload.length > maxPayloadBytes()
        ? requestAdmitted(to, payload, timeout)
        : hold(to, payload, timeout, Traffic.FOREGROUND, 0);
  }

  private CompletableFuture<byte[]> hold(
      NodeId to, byte[] payload, Duration timeout, Traffic traffic, int answerBytes) {
    long nanos = RequestTimeouts.nanosOf(timeout);
    return gate.submit(
        new TrafficGate.Demand(to, traffic, payload.length, answerBytes, nanos),
        leftNanos -> requestAdmitted(to, payload, Duration.ofNanos(leftNanos)));
  }

  /**
   * As the other method, with the time-out that {@code timeouts} has for the peer. The request may
   * wait that long for the budget, and then gets the whole time-out for its answer.
   */
  public CompletableFuture<byte[]> request(
      NodeId to, byte[] payload, RequestTimeouts timeouts, Traffic traffic, int answerBytes) {
    if (!isHeld(to, payload, traffic, answerBytes)) {
      return timeouts.ask(to, timeout -> requestNow(to, payload, timeout, traffic));
    }
    return gate.submit(
        new TrafficGate.Demand(to, traffic, payload.length, answerBytes, timeouts.timeoutNanos(to)),
        leftNanos -> timeouts.ask(to, timeout -> requestAdmitted(to, payload, timeout)));
  }

  /** The transport rejects an oversized payload at once, so such a payload does not wait either. */
  private boolean isHeld(NodeId to, byte[] payload, Traffic traffic, int answerBytes) {
    boolean isSmall =
        traffic == Traffic.CONTROL
            ? payload.length <= MAX_CONTROL_BYTES
            : Math.max(payload.length, answerBytes) < TrafficGate.SMALL_BYTES;
    return !isSmall && !to.equals(self) && payload.length <= maxPayloadBytes();
  }

  /** As {@link Endpoint#request}, for bytes that the caller has counted against a budget. */
  public CompletableFuture<byte[]> requestAdmitted(NodeId to, byte[] payload, Duration timeout) {
    // Without a handler, a request to this node is a mistake, which the transport explains.
    return to.equals(self) && handler != Handler.NONE
        ? requestHere(payload, timeout)
        : endpoint.request(to, payload, timeout);
  }

  private CompletableFuture<byte[]> requestHere(byte[] payload, Duration timeout) {
    if (timeout.isNegative() || timeout.isZero()) {
      throw new IllegalArgumentException("timeout must be more than 0, was " + timeout);
    }
    long nanos = RequestTimeouts.nanosOf(timeout);
    OwnRequest request = new OwnRequest(payload, scope.nowNanos() + nanos);
    EventLoop.Timer limit = scope.schedule(nanos, () -> request.fail("no answer in " + timeout));
    request.answer.whenComplete((bytes, failure) -> limit.cancel());
    if (scope.isClosed() || !scope.offer(() -> handler.onRequest(request))) {
      request.answer.completeExceptionally(new RefusedException("this node has closed"));
    }
    return request.answer;
  }

  /**
   * As {@link Endpoint#send}, for a notice of {@link Traffic#CONTROL} to another node.
   *
   * @throws IllegalArgumentException above 64 KiB, since no answer would return the bytes to a
   *     budget
   */
  public boolean send(NodeId to, byte[] payload) {
    if (payload.length > MAX_CONTROL_BYTES) {
      throw new IllegalArgumentException(
          "a notice must be at most " + MAX_CONTROL_BYTES + " bytes, was " + payload.length);
    }
    return endpoint.send(to, payload);
  }

  /** As {@link Endpoint#send}, for bytes that the caller has counted against a budget. */
  public boolean sendAdmitted(NodeId to, byte[] payload) {
    return endpoint.send(to, payload);
  }

  /** See {@link Endpoint#isWritable}. */
  public boolean isWritable(NodeId to) {
    return to.equals(self) || endpoint.isWritable(to);
  }

  /** See {@link Endpoint#isCrowded}. */
  public boolean isCrowded(NodeId to) {
    return !to.equals(self) && endpoint.isCrowded(to);
  }

  /** See {@link Endpoint#maxPayloadBytes}. */
  public int maxPayloadBytes() {
    return endpoint.maxPayloadBytes();
  }

  /** See {@link Endpoint#level}. A transport that states less means the lowest level. */
  public int level(NodeId peer) {
    return Math.max(endpoint.level(peer), EndpointCarrier.LOWEST_LEVEL);
  }

  /**
   * Completes if {@code peer} understands the messages of {@code level}; at once if the handshake
   * has shown that. Send such a message only after this call. The failure for an older peer is a
   * {@link Result.NotOpen} that {@linkplain Result.NotOpen#isOlder says so}.
   *
   * @param timeout for the {@link LevelProbe}, if one is needed
   */
  public CompletableFuture<Void> requireLevel(NodeId peer, int level, Duration timeout) {
    return peer.equals(self) || level(peer) >= level
        ? CompletableFuture.completedFuture(null)
        : LevelProbe.require(this, peer, level, timeout);
  }

  /** The monotonic time of this node. */
  public long nowNanos() {
    return scope.nowNanos();
  }

  /** See {@link Endpoint#flush}. */
  public void flush() {
    endpoint.flush();
  }

  /** See {@link Endpoint#array}. */
  public byte[] array(int bytes) {
    return endpoint.array(bytes);
  }

  /** See {@link Endpoint#recycle}. */
  public void recycle(byte[] payload) {
    endpoint.recycle(payload);
  }

  /** Stops receiving. Requests that wait for the budget or for another node fail. */
  @Override
  public void close() {
    scope.close();
    gate.close();
    endpoint.close();
  }

  /** A request of this node to itself. Its future completes on the loop, as others do. */
  private final class OwnRequest implements Request {
    private final CompletableFuture<byte[]> answer = new CompletableFuture<>();
    private final byte[] payload;
    private final long deadlineNanos;

    OwnRequest(byte[] payload, long deadlineNanos) {
      this.payload = payload;
      this.deadlineNanos = deadlineNanos;
    }

    @Override
    public NodeId from() {
      return self;
    }

    @Override
    public byte[] payload() {
      return payload;
    }

    @Override
    public long remainingNanos() {
      return Math.max(0, deadlineNanos - scope.nowNanos());
    }

    @Override
    public boolean isCancelled() {
      return answer.isDone() || remainingNanos() == 0;
    }

    @Override
    public void respond(byte[] bytes) {
      scope.finish(() -> answer.complete(bytes));
    }

    @Override
    public void refuse(String reason) {
      scope.finish(() -> answer.completeExceptionally(new PeerRefusedException(reason)));
    }

    @Override
    public void fail(String reason) {
      scope.finish(() -> answer.completeExceptionally(new IndeterminateException(reason)));
    }
  }
}
