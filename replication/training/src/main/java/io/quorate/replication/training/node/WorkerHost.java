package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.remote.PeerChannel;
import io.quorate.replication.training.core.MasterCore;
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
  private MasterCore core;
  private volatile boolean hasOthers;
  private Optional<WorkerReplica> worker = Optional.empty();
  private volatile Runnable listener = () -> {};

  WorkerHost(NodeId self) {
    this.self = self;
  }

  /** The master leads, and receives on {@code opened}. */
  void open(PeerChannel opened, MasterCore master) {
    core = master;
    channel = Optional.of(opened);
    listener.run();
  }

  /** Returns whether the master has begun to lead. Thread-safe. */
  boolean isOpen() {
    return channel.isPresent();
  }

  /** The channel of a master that {@link #isOpen}. Thread-safe. */
  CompletableFuture<PeerChannel> channel() {
    return CompletableFuture.completedFuture(channel.orElseThrow());
  }

  Optional<float[]> parameters(long version) {
    return core.parameters(version);
  }

  void attach(WorkerReplica replica) {
    worker = Optional.of(replica);
  }

  /** The replica of this node's newest worker, which shares the master's loop. */
  Optional<WorkerReplica> worker() {
    return worker;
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
