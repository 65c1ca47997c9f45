package io.quorate.consensus.raft.node.snapshot;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Message;
import io.quorate.consensus.raft.core.SnapshotId;
import io.quorate.consensus.raft.node.Sender;
import io.quorate.core.NodeId;
import io.quorate.core.flow.RoundTripEstimator;
import io.quorate.core.lifecycle.Scope;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Offers snapshots to nodes by sending them one chunk, after which a node uses a {@link
 * SnapshotDownload}. A node may ask for a chunk at any offset, to resume its download. Owned by the
 * group's loop.
 */
final class SnapshotPush {
  /** The least time without a request after which a transfer has ended. */
  static final long SILENCE_NANOS = 10_000_000_000L;

  private static final int CHUNK_BYTES = 256 << 10;

  /** The last request of a node, and the silence that is expected of that node. */
  private record Transfer(SnapshotId id, long lastNanos, RoundTripEstimator gaps) {
    boolean isActive(long nowNanos) {
      return nowNanos - lastNanos <= gaps.timeoutNanos();
    }
  }

  /** Reads chunks of snapshots. */
  interface Source {
    /** Passes the bytes to {@code next} on the loop, unless the snapshot is gone. */
    void read(SnapshotId id, long offset, int length, Consumer<byte[]> next);
  }

  private final Scope scope;
  private final Sender sender;
  private final Source source;

  /**
   * Is notified of nodes whose transfer continues, so that they are not offered a newer snapshot.
   */
  private final Consumer<NodeId> continuing;

  private final Map<NodeId, Transfer> transfers = new TreeMap<>();

  private final Map<NodeId, Effect.SendChunk> offered = new TreeMap<>();

  /** The last snapshot that each node was sent up to its end, or has begun to download. */
  private final Map<NodeId, SnapshotId> sent = new TreeMap<>();

  SnapshotPush(Scope scope, Sender sender, Source source, Consumer<NodeId> continuing) {
    this.scope = scope;
    this.sender = sender;
    this.source = source;
    this.continuing = continuing;
  }

  /** Returns whether {@code effect} begins a snapshot that its receiver was sent completely. */
  boolean isRepeated(Effect.SendChunk effect) {
    return effect.offset() == 0 && effect.id().equals(sent.get(effect.to()));
  }

  /** The snapshots of which some node has received a part, and is still receiving more. */
  List<SnapshotId> inProgress() {
    return transfers.values().stream()
        .filter(each -> each.isActive(scope.nowNanos()))
        .map(Transfer::id)
        .toList();
  }

  private boolean isReceiving(NodeId node, SnapshotId id) {
    Transfer last = transfers.get(node);
    return last != null && last.id.equals(id) && last.isActive(scope.nowNanos());
  }

  private void requested(NodeId node, SnapshotId id) {
    Transfer last = transfers.get(node);
    RoundTripEstimator gaps = last == null ? new RoundTripEstimator(SILENCE_NANOS) : last.gaps;
    if (last != null && !last.isActive(scope.nowNanos())) {
      // The node may only have been slow, so its next transfer gets more time.
      gaps.timedOut();
    }
    transfers.put(node, new Transfer(id, scope.nowNanos(), gaps));
  }

  /** Notes that {@code node} downloads the snapshot that it was offered last. */
  void pulled(NodeId node) {
    Effect.SendChunk offer = offered.get(node);
    if (offer != null) {
      SnapshotId id = offer.id();
      requested(node, id);
      sent.put(node, id);
    }
  }

  void send(Effect.SendChunk effect) {
    boolean repeated = effect.equals(offered.put(effect.to(), effect));
    if (repeated && isReceiving(effect.to(), effect.id())) {
      // A whole chunk would take the link from the transfer. The read shows that the file exists.
      source.read(effect.id(), effect.offset(), 1, bytes -> probe(effect, bytes));
      return;
    }
    if (effect.offset() > 0 && !repeated) {
      requested(effect.to(), effect.id());
    }
    source.read(effect.id(), effect.offset(), CHUNK_BYTES, bytes -> transmit(effect, bytes));
  }

  private void probe(Effect.SendChunk effect, byte[] bytes) {
    sender.transmit(
        effect.to(), new Message.Chunk(effect.term(), effect.id(), effect.offset(), bytes));
    continuing.accept(effect.to());
  }

  private void transmit(Effect.SendChunk effect, byte[] bytes) {
    sender.transmit(
        effect.to(), new Message.Chunk(effect.term(), effect.id(), effect.offset(), bytes));
    if (effect.offset() + bytes.length >= effect.id().bytes()) {
      sent.put(effect.to(), effect.id());
    }
  }
}
