package io.quorate.core.transport.rpc;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.transport.failure.NoServiceException;
import java.util.concurrent.CompletableFuture;

/**
 * A request on its way: the future that the caller holds and what the transport must know of it, in
 * one object. Fields that are not final belong to the transport's thread that owns the request.
 */
public final class OutgoingRequest extends CompletableFuture<byte[]> {
  public final ServiceEndpoint endpoint;
  public final NodeId to;
  public final byte[] payload;
  public final long startNanos;
  public final long deadlineNanos;

  /** Given by the transport when it takes the request over; 0 before. */
  public long id;

  /** True if it may have left this node, so that a failure leaves its outcome open. */
  public boolean sent;

  /** The link that carries the request, needed to cancel it. Set before any caller can cancel. */
  public Object carriedBy;

  public OutgoingRequest(
      ServiceEndpoint endpoint, NodeId to, byte[] payload, long startNanos, long deadlineNanos) {
    this.endpoint = endpoint;
    this.to = to;
    this.payload = payload;
    this.startNanos = startNanos;
    this.deadlineNanos = deadlineNanos;
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    boolean cancelled = super.cancel(mayInterruptIfRunning);
    if (cancelled) {
      endpoint.cancel(this);
    }
    return cancelled;
  }

  /** Completes it on its endpoint's loop with the answer. */
  public void succeed(byte[] answer) {
    if (endpoint.loop().inLoop()) {
      complete(answer);
    } else {
      onLoop(() -> complete(answer));
    }
  }

  /** The receiver is not known to {@code self}, which sends this request. */
  public void refuseUnknown(NodeId self) {
    refuse(
        to.equals(self)
            ? to + " is this node itself, and a node sends nothing to itself"
            : "unknown peer " + to + ": set its address, or open this node with withPeers");
  }

  /** Fails it on its endpoint's loop: it has had no effect. */
  public void refuse(String reason) {
    failWith(new RefusedException(reason));
  }

  /** As {@link #refuse}, with the reason that the peer has given. */
  public void refuseAsPeer(String reason) {
    failWith(NoServiceException.decode("", reason));
  }

  /** Fails it on its endpoint's loop: nobody knows its effect. */
  public void leaveOpen(String reason) {
    failWith(new IndeterminateException(reason));
  }

  /** Fails it as {@link #leaveOpen} if it may have left this node, else as {@link #refuse}. */
  public void fail(String reason) {
    if (sent) {
      leaveOpen(reason);
    } else {
      refuse(reason);
    }
  }

  /** Fails it on its endpoint's loop. */
  public void failWith(OperationException failure) {
    onLoop(() -> completeExceptionally(failure));
  }

  private void onLoop(Runnable completion) {
    if (endpoint.loop().inLoop()) {
      completion.run();
    } else {
      endpoint.scope().finish(completion);
    }
  }
}
