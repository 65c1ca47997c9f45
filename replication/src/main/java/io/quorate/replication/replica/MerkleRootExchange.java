package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.WireFormat;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Compares the roots of all trees that two replicas share, in one request. A replica that lacks
 * this service is asked about one tree after the other. Runs on the table's event loop.
 */
final class MerkleRootExchange implements AutoCloseable {
  private static final Protocol<RepairMessage.Groups, RepairMessage> PROTOCOL =
      Protocol.control(
          WireFormat.of(RepairMessage.CODEC, RepairMessage.Groups.class),
          WireFormat.of(RepairMessage.CODEC),
          Duration.ofSeconds(5));

  private final CellTable table;
  private final Supplier<RepairMessage.Standing> standing;
  private final Function<NodeId, CompletableFuture<Void>> firstContact;
  private final Consumer<NodeId> onNewerTopology;
  private final PeerService<RepairMessage.Groups, RepairMessage> peers;

  /**
   * The answer of a peer.
   *
   * @param standing how far others may rely on the peer
   * @param differing the sets of nodes whose keys differ here and there
   */
  record Comparison(RepairMessage.Standing standing, List<List<NodeId>> differing) {}

  MerkleRootExchange(
      Environment environment,
      String service,
      CellTable table,
      Supplier<RepairMessage.Standing> standing,
      Function<NodeId, CompletableFuture<Void>> firstContact,
      Consumer<NodeId> onNewerTopology,
      EventLoop loop) {
    this.table = table;
    this.standing = standing;
    this.firstContact = firstContact;
    this.onNewerTopology = onNewerTopology;
    this.peers = PeerService.open(environment, service, loop, PROTOCOL, this::answer);
  }

  private CompletableFuture<RepairMessage> answer(NodeId from, RepairMessage.Groups question) {
    long epoch = table.topology().epoch();
    if (!table.isSummarized()) {
      throw new RefusedException(CellTable.NOT_SUMMARIZED);
    } else if (question.scope().epoch() != epoch) {
      if (question.scope().epoch() > epoch) {
        onNewerTopology.accept(from);
      }
      return CompletableFuture.completedFuture(new RepairMessage.Elsewhere(epoch));
    }
    // Equal roots let the peer drop tombstones, so it must know this directory first.
    return Responder.refusingOnFailure(
        () -> firstContact.apply(from).thenApply(known -> rootsFor(from, epoch)));
  }

  private RepairMessage rootsFor(NodeId peer, long epoch) {
    if (table.topology().epoch() != epoch) {
      throw new RefusedException("the placement has changed since epoch " + epoch);
    }
    List<RepairMessage.SetRoot> roots = new ArrayList<>();
    table
        .sharedWith(peer)
        .forEach((set, tree) -> roots.add(new RepairMessage.SetRoot(set, tree.root())));
    return new RepairMessage.SharedRoots(standing.get(), roots);
  }

  /** Asks {@code peer}; completes on the loop, and fails if the peer does not know this service. */
  CompletableFuture<Comparison> compare(NodeId peer) {
    long epoch = table.topology().epoch();
    return peers
        .ask(peer, new RepairMessage.Groups(new RepairMessage.Scope(epoch, List.of())))
        .thenApply(result -> {
          if (result.orThrow() instanceof RepairMessage.SharedRoots its
              && table.topology().epoch() == epoch) {
            return new Comparison(its.standing(), differing(peer, its.roots()));
          }
          throw new RefusedException("peer " + peer + " is of another epoch");
        });
  }

  private List<List<NodeId>> differing(NodeId peer, List<RepairMessage.SetRoot> theirs) {
    Map<List<NodeId>, Long> roots = new LinkedHashMap<>();
    theirs.forEach(its -> roots.put(its.set(), its.root()));
    Set<List<NodeId>> sets = new LinkedHashSet<>(table.setsWith(peer));
    theirs.forEach(its -> sets.add(its.set()));
    return sets.stream()
        .filter(set -> table.treeOf(set).root() != roots.getOrDefault(set, 0L))
        .toList();
  }

  @Override
  public void close() {
    peers.close();
  }
}
