package io.quorate.replication.replica;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Asks the peers after a start whether this disk is an old copy that cannot be recognized locally:
 * an image of a device, a volume that was not mounted for some time, or the disk of a node that was
 * not a member meanwhile.
 *
 * <p>No keys are exchanged with a peer before it has been asked, since deleted keys would come
 * back. The peer can give two kinds of evidence:
 *
 * <ul>
 *   <li>It knows a later state of this node's directory, see {@link GenerationExchange}.
 *   <li>It has dropped tombstones that are newer than everything on this disk, although it drops a
 *       tombstone only once every replica has it. This detects images that were taken while the
 *       nodes ran 0.3.0. It applies only if all replicas share all keys: otherwise the tombstones
 *       may not concern this node.
 * </ul>
 *
 * <p>Owned by the table's event loop.
 */
final class StaleDiskDetector {
  private final Set<NodeId> unknown;
  private final long newestTime;
  private final Function<NodeId, CompletableFuture<RepairMessage.Standing>> question;
  private final Function<NodeId, CompletableFuture<Boolean>> knowsLaterDirectory;
  private final Runnable onOldCopy;
  private boolean isOldCopy;

  /**
   * Begins with the {@code peers} whose dropped tombstones count as evidence.
   *
   * @param newestTime of all versions that this disk has held
   * @param question asks a peer; completes on the loop
   * @param knowsLaterDirectory asks a peer; completes on the loop
   * @param onOldCopy not called again before {@link #end}, which must follow
   */
  StaleDiskDetector(
      Collection<NodeId> peers,
      long newestTime,
      Function<NodeId, CompletableFuture<RepairMessage.Standing>> question,
      Function<NodeId, CompletableFuture<Boolean>> knowsLaterDirectory,
      Runnable onOldCopy) {
    this.unknown = new TreeSet<>(peers);
    this.newestTime = newestTime;
    this.question = question;
    this.knowsLaterDirectory = knowsLaterDirectory;
    this.onOldCopy = onOldCopy;
  }

  /** Asks all peers that are not known yet. */
  void askAll() {
    ask(List.copyOf(unknown));
  }

  /** Asks {@code peers} now. A peer that does not answer is asked again before an exchange. */
  void ask(Collection<NodeId> peers) {
    peers.forEach(this::with);
  }

  /** Completes once keys may be exchanged with {@code peer}. Fails if it does not answer. */
  CompletableFuture<Void> with(NodeId peer) {
    return knowsLaterDirectory
        .apply(peer)
        .thenAccept(this::judge)
        .thenCompose(latest -> compareFloor(peer));
  }

  private CompletableFuture<Void> compareFloor(NodeId peer) {
    return unknown.contains(peer)
        ? question.apply(peer).thenAccept(standing -> heard(peer, standing))
        : CompletableFuture.completedFuture(null);
  }

  private void heard(NodeId peer, RepairMessage.Standing standing) {
    judge(unknown.contains(peer) && standing.floor() > newestTime);
    unknown.remove(peer);
  }

  private void judge(boolean hasEvidence) {
    if (hasEvidence && !isOldCopy) {
      isOldCopy = true;
      onOldCopy.run();
    }
    if (isOldCopy) {
      throw new RefusedException("the disk is an old copy, and is prepared for a sync");
    }
  }

  /** The other replicas are {@code peers} now. */
  void retain(Collection<NodeId> peers) {
    unknown.retainAll(peers);
  }

  /** Ends the detection, since no further evidence is needed. */
  void end() {
    unknown.clear();
    isOldCopy = false;
  }
}
