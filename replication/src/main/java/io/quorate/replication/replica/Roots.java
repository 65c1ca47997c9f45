package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Failures;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.calls.Requests;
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
 * Compares the roots of all trees that two replicas share, in one request. Nodes of releases up to
 * 8c4e70f lack this service: they are asked about one tree after the other. Runs on the table's
 * event loop.
 */
final class Roots implements Handler, AutoCloseable {
  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(5);

  private final CellTable table;
  private final Supplier<RepairMessage.Standing> standing;
  private final Function<NodeId, CompletableFuture<Void>> firstContact;
  private final Consumer<NodeId> onNewerTopology;
  private final EventLoop loop;
  private final Endpoint endpoint;
  private final Requests requests;

  /**
   * The answer of a peer.
   *
   * @param standing how far others may rely on the peer
   * @param differing the sets of nodes whose keys differ here and there
   */
  record Comparison(RepairMessage.Standing standing, List<List<NodeId>> differing) {}

  Roots(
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
    this.loop = loop;
    this.endpoint = environment.transport().open(service, loop, this);
    this.requests = new Requests(endpoint, environment.clock(), MIN_TIMEOUT);
  }

  @Override
  public void onRequest(Request request) {
    RepairMessage message;
    try {
      message = RepairMessage.CODEC.decode(request.payload());
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
      return;
    }
    long epoch = table.topology().epoch();
    if (!table.isSummarized()) {
      request.refuse(CellTable.NOT_SUMMARIZED);
    } else if (!(message instanceof RepairMessage.Groups question)) {
      request.refuse("not a question about roots");
    } else if (question.scope().epoch() != epoch) {
      request.respond(RepairMessage.CODEC.encode(new RepairMessage.Elsewhere(epoch)));
      if (question.scope().epoch() > epoch) {
        onNewerTopology.accept(request.from());
      }
    } else {
      // Equal roots let the peer drop tombstones, so it must know this directory first.
      firstContact
          .apply(request.from())
          .whenComplete(
              (known, failure) -> {
                if (failure != null) {
                  request.refuse(String.valueOf(Failures.cause(failure).getMessage()));
                } else if (table.topology().epoch() != epoch) {
                  request.refuse("the placement has changed since epoch " + epoch);
                } else {
                  respond(request);
                }
              });
    }
  }

  private void respond(Request request) {
    List<RepairMessage.SetRoot> roots = new ArrayList<>();
    table
        .sharedWith(request.from())
        .forEach((set, tree) -> roots.add(new RepairMessage.SetRoot(set, tree.root())));
    request.respond(
        RepairMessage.CODEC.encode(new RepairMessage.SharedRoots(standing.get(), roots)));
  }

  /** Asks {@code peer}; completes on the loop, and fails if the peer does not know this service. */
  CompletableFuture<Comparison> compare(NodeId peer) {
    long epoch = table.topology().epoch();
    RepairMessage question = new RepairMessage.Groups(new RepairMessage.Scope(epoch, List.of()));
    return requests
        .send(peer, RepairMessage.CODEC.encode(question))
        .thenApplyAsync(
            bytes -> {
              if (RepairMessage.CODEC.decode(bytes) instanceof RepairMessage.SharedRoots its
                  && table.topology().epoch() == epoch) {
                return new Comparison(its.standing(), differing(peer, its.roots()));
              }
              throw new RefusedException("peer " + peer + " is of another epoch");
            },
            loop);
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
    endpoint.close();
  }
}
