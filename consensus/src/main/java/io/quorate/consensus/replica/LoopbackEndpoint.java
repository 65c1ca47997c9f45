package io.quorate.consensus.replica;

import io.quorate.consensus.time.Spans;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Scope;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * The endpoint of a service whose clients and members may be on the same node: requests of this
 * node to itself do not use the network. Thread-safe.
 */
public final class LoopbackEndpoint implements Endpoint {
  private final Endpoint network;
  private final NodeId self;
  private final Scope scope;
  private final Handler handler;

  private LoopbackEndpoint(
      Environment environment, String service, EventLoop loop, Handler handler) {
    this.network = environment.transport().open(service, loop, handler);
    this.self = environment.self();
    this.scope = new Scope(loop, environment.clock(), service);
    this.handler = handler;
  }

  /** Opens {@code service} on this node, as {@code Transport.open} does. */
  public static Endpoint open(
      Environment environment, String service, EventLoop loop, Handler handler) {
    return new LoopbackEndpoint(environment, service, loop, handler);
  }

  @Override
  public boolean send(NodeId to, byte[] payload) {
    return network.send(to, payload);
  }

  @Override
  public CompletableFuture<byte[]> request(NodeId to, byte[] payload, Duration timeout) {
    if (!to.equals(self)) {
      return network.request(to, payload, timeout);
    }
    long nanos = Spans.requirePositive("timeout", timeout).toNanos();
    OwnRequest request = new OwnRequest(payload, scope.nowNanos() + nanos);
    EventLoop.Timer limit = scope.schedule(nanos, () -> request.fail("no answer in " + timeout));
    request.answer.whenComplete((bytes, failure) -> limit.cancel());
    if (!scope.offer(() -> handler.onRequest(request))) {
      request.answer.completeExceptionally(new RefusedException("this node has closed"));
    }
    return request.answer;
  }

  @Override
  public boolean isWritable(NodeId to) {
    return to.equals(self) || network.isWritable(to);
  }

  @Override
  public boolean isCrowded(NodeId to) {
    return !to.equals(self) && network.isCrowded(to);
  }

  @Override
  public int maxPayloadBytes() {
    return network.maxPayloadBytes();
  }

  @Override
  public int level(NodeId peer) {
    return network.level(peer);
  }

  @Override
  public void flush() {
    network.flush();
  }

  @Override
  public void close() {
    network.close();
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
      scope.finish(() -> answer.completeExceptionally(new RefusedException(reason)));
    }

    @Override
    public void fail(String reason) {
      scope.finish(() -> answer.completeExceptionally(new IndeterminateException(reason)));
    }
  }
}
