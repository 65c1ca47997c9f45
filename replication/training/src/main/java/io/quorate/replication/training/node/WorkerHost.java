package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.TrainingMessage;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Lets a worker run beside the master. A job has one service on each node, so this worker uses the
 * master's channel. The host also tracks the other workers, without which its worker must pause.
 * Owned by the master's loop.
 */
public final class WorkerHost {
  private final NodeId self;
  private volatile Optional<PeerChannel> channel = Optional.empty();

  /** The workers of other nodes that the master has admitted, and the connected ones among them. */
  private final Set<NodeId> joined = new TreeSet<>();

  private final Set<NodeId> connected = new TreeSet<>();
  private volatile boolean hasOthers;
  private volatile Handler worker = Handler.NONE;
  private volatile Runnable listener = () -> {};

  WorkerHost(NodeId self) {
    this.self = self;
  }

  /** The master leads, and receives on {@code opened}. */
  void open(PeerChannel opened) {
    channel = Optional.of(opened);
    listener.run();
  }

  /** Returns whether the master has begun to lead. Thread-safe. */
  boolean isOpen() {
    return channel.isPresent();
  }

  /** Passes the requests for a worker to {@code handler}. Thread-safe. */
  CompletableFuture<PeerChannel> attach(Handler handler) {
    worker = handler;
    return CompletableFuture.completedFuture(channel.orElseThrow());
  }

  /** Returns whether a worker of another node takes part. Thread-safe. */
  boolean hasOthers() {
    return hasOthers;
  }

  /**
   * Runs {@code action} after each change of {@link #isOpen} or {@link #hasOthers}. Thread-safe.
   */
  void listen(Runnable action) {
    listener = action;
  }

  /** Passes {@code request} to the worker if it is part of an all-reduce, and says so. */
  boolean takes(Request request, TrainingMessage message) {
    boolean isForWorker =
        !worker.equals(Handler.NONE)
            && (message instanceof PeerMessage.Sum
                || message instanceof PeerMessage.Contribution
                || message instanceof PeerMessage.Relay);
    if (isForWorker) {
      worker.onRequest(request);
    }
    return isForWorker;
  }

  void joined(NodeId node) {
    if (!node.equals(self)) {
      joined.add(node);
      heard(node);
    }
  }

  void heard(NodeId node) {
    if (joined.contains(node) && connected.add(node)) {
      update();
    }
  }

  void disconnected(NodeId node) {
    connected.remove(node);
    update();
  }

  void gone(NodeId node) {
    joined.remove(node);
    disconnected(node);
  }

  private void update() {
    if (hasOthers == connected.isEmpty()) {
      hasOthers = !connected.isEmpty();
      listener.run();
    }
  }
}
