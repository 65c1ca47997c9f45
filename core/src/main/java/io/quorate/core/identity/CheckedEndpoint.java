package io.quorate.core.identity;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** An endpoint that sends only to peers that have passed the handshake. Thread-safe. */
final class CheckedEndpoint implements Endpoint {
  private final Endpoint endpoint;
  private final IdentityHandshakeHandler handshakes;
  private final Scope scope;
  private final Handler handler;

  /** The peers for which a message was refused during their handshake. */
  private final Set<NodeId> awaited = ConcurrentHashMap.newKeySet();

  CheckedEndpoint(
      Endpoint endpoint, IdentityHandshakeHandler handshakes, Scope scope, Handler handler) {
    this.endpoint = endpoint;
    this.handshakes = handshakes;
    this.scope = scope;
    this.handler = handler;
  }

  private static boolean hasPassed(CompletableFuture<Void> handshake) {
    return handshake.isDone() && !handshake.isCompletedExceptionally();
  }

  private boolean isAdmitted(NodeId peer) {
    CompletableFuture<Void> handshake = handshakes.with(peer);
    boolean passed = hasPassed(handshake);
    if (!passed && awaited.add(peer)) {
      scope.then(
          handshake,
          (done, failure) -> {
            awaited.remove(peer);
            if (failure == null && !scope.isClosed()) {
              handler.onWritable(peer);
            }
          });
    }
    return passed;
  }

  @Override
  public boolean send(NodeId to, byte[] payload) {
    return isAdmitted(to) && endpoint.send(to, payload);
  }

  @Override
  public boolean isWritable(NodeId to) {
    return isAdmitted(to) && endpoint.isWritable(to);
  }

  @Override
  public CompletableFuture<byte[]> request(NodeId to, byte[] payload, Duration timeout) {
    CompletableFuture<Void> handshake = handshakes.with(to);
    if (hasPassed(handshake)) {
      return endpoint.request(to, payload, timeout);
    }
    long beganNanos = scope.nowNanos();
    CompletableFuture<byte[]> result = new CompletableFuture<>();
    EventLoop.Timer timer =
        scope.schedule(
            TimeUnit.NANOSECONDS.convert(timeout),
            () ->
                result.completeExceptionally(
                    new RefusedException("no handshake with " + to + " in time")));
    scope.then(
        handshake,
        (done, failure) -> {
          timer.cancel();
          if (failure != null) {
            result.completeExceptionally(failure);
          } else if (!result.isDone()) {
            Duration left =
                Collections.max(
                    List.of(
                        Duration.ofMillis(1), timeout.minusNanos(scope.nowNanos() - beganNanos)));
            CompletableFuture<byte[]> sent =
                FutureCombinators.begun(() -> endpoint.request(to, payload, left));
            FutureCombinators.pipe(sent, result);
            result.whenComplete((answer, cancelled) -> sent.cancel(false));
          }
        });
    return result;
  }

  @Override
  public boolean isCrowded(NodeId to) {
    return endpoint.isCrowded(to);
  }

  @Override
  public int maxPayloadBytes() {
    return endpoint.maxPayloadBytes();
  }

  @Override
  public int level(NodeId peer) {
    return endpoint.level(peer);
  }

  @Override
  public void flush() {
    endpoint.flush();
  }

  @Override
  public void close() {
    scope.close();
    endpoint.close();
  }
}
