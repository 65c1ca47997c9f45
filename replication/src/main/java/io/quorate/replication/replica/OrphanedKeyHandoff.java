package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.Result;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Hands off orphaned keys (strays), of which this node is no longer a replica, to their present
 * replicas, and accepts such keys from other nodes. A node may hold the only copy of some writes if
 * it has just left, or was down while its keys moved. Uses the messages of repair on a service of
 * its own. Owned by the table's event loop.
 *
 * <p>A replica refuses versions that are older than the tombstones that it has dropped, since
 * deleted keys would otherwise come back.
 */
final class OrphanedKeyHandoff implements AutoCloseable {
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

  private final RepairExchangeGroup.Tools replica;
  private final RepairExchangeGroup.Tools tools;
  private final CellTable table;
  private final BooleanSupplier isServing;
  private final Pace pace;

  OrphanedKeyHandoff(
      RepairExchangeGroup.Tools replica,
      String service,
      Pace pace,
      Supplier<RepairMessage.Standing> standing) {
    this.replica = replica;
    this.table = replica.table;
    this.pace = pace;
    this.isServing = () -> standing.get().serving();
    Environment environment = replica.environment;
    RepairServer server =
        new RepairServer(
            replica.pending,
            this::take,
            sender -> environment.self(),
            standing,
            sender -> CompletableFuture.completedFuture(null),
            (sender, set) -> true,
            sender -> {},
            replica.loop,
            replica.skippedValues,
            replica.arbiter,
            replica.channel::maxPayloadBytes);
    PeerChannel channel = PeerChannel.open(environment, service, replica.loop, server);
    this.tools =
        new RepairExchangeGroup.Tools(
            environment,
            replica.loop,
            replica.pending,
            this::take,
            channel,
            replica.skippedValues,
            replica.arbiter);
  }

  private CompletableFuture<Long> take(Key key, Cell cell) {
    if (!isServing.getAsBoolean()) {
      return CompletableFuture.failedFuture(new RefusedException("the replica has not caught up"));
    }
    boolean[] isTooOld = {false};
    return table
        .keys()
        .forEachFound(List.of(key), found -> isTooOld[0] = table.isTooOld(key, cell.tag()))
        .thenCompose(found ->
            isTooOld[0] ? CompletableFuture.completedFuture(0L) : replica.arrival.take(key, cell));
  }

  /**
   * Completes once each stray is durable on one of its replicas; repair brings it to the others.
   * Refused while a stray remains here alone.
   */
  CompletableFuture<Void> give() {
    return tryToGive().thenAccept(OrphanedKeyHandoff::refuseFor);
  }

  /** As {@link #give}, but completes with the reason if no replica has opened the store. */
  CompletableFuture<Optional<String>> tryToGive() {
    if (!table.isSummarized()) {
      return CompletableFuture.failedFuture(new RefusedException(CellTable.NOT_SUMMARIZED));
    }
    return give(table.straySets());
  }

  /** Completes once each key is durable on another replica, unless it has no other replica. */
  CompletableFuture<Void> share() {
    if (!table.isSummarized()) {
      return CompletableFuture.failedFuture(new RefusedException(CellTable.NOT_SUMMARIZED));
    }
    return give(Stream.concat(table.sets().stream(), table.straySets().stream())
            .filter(set -> !othersIn(set).isEmpty())
            .toList())
        .thenAccept(OrphanedKeyHandoff::refuseFor);
  }

  private static void refuseFor(Optional<String> reason) {
    if (reason.isPresent()) {
      throw new RefusedException(reason.get());
    }
  }

  /** The reason why {@code replicas} lack this service; empty if there are no such replicas. */
  private CompletableFuture<Optional<String>> explain(List<NodeId> replicas) {
    return FutureCombinators.values(replicas.stream().map(this::explain).toList())
        .thenApply(reasons -> reasons.stream().reduce((first, next) -> first + "; " + next));
  }

  /** The repair service opens with the store, and refuses an empty request. */
  private CompletableFuture<String> explain(NodeId peer) {
    return replica
        .channel
        .request(peer, new byte[0], PROBE_TIMEOUT)
        .handle((answer, failure) -> {
          Result<?> result =
              failure == null ? new Result.Answered<>(answer) : Result.ofFailure(failure);
          if (result instanceof Result.Unreachable<?> unreachable) {
            return "replica " + peer + " does not answer: " + unreachable.failure().getMessage();
          }
          // A replica has both services, unless it is opening or closing the store.
          return "replica " + peer + " has not opened the store";
        });
  }

  private List<NodeId> othersIn(List<NodeId> set) {
    return set.stream().filter(node -> !node.equals(replica.environment.self())).toList();
  }

  private CompletableFuture<Optional<String>> give(List<List<NodeId>> sets) {
    List<List<NodeId>> left = new ArrayList<>(sets);
    Map<NodeId, Throwable> failures = new TreeMap<>();
    CompletableFuture<Void> all = CompletableFuture.completedFuture(null);
    for (NodeId owner :
        sets.stream().flatMap(set -> othersIn(set).stream()).distinct().sorted().toList()) {
      all = all.thenComposeAsync(done -> giveTo(owner, left, failures), replica.loop);
    }
    return all.thenCompose(done -> {
      if (!left.isEmpty() && left.size() < sets.size()) {
        // One refused set fails all sets of that owner. Another owner may have taken it since.
        return give(left);
      }
      List<NodeId> owners =
          left.stream().flatMap(set -> othersIn(set).stream()).distinct().toList();
      if (left.isEmpty()
          || (!owners.isEmpty()
              && owners.stream().allMatch(its -> lacksService(failures.get(its))))) {
        return explain(owners);
      }
      throw new RefusedException(
          "none of "
              + owners
              + " has taken the keys: "
              + owners.stream()
                  .map(failures::get)
                  .map(FailureInspector::reason)
                  .distinct()
                  .toList());
    });
  }

  private CompletableFuture<Void> giveTo(
      NodeId owner, List<List<NodeId>> left, Map<NodeId, Throwable> failures) {
    List<List<NodeId>> its = left.stream().filter(set -> set.contains(owner)).toList();
    return new RepairExchangeGroup(tools, owner, pace, false)
        .onlyOffering()
        .run(its, new RepairMessage.Standing(false, true, 0))
        .handle((result, failure) -> {
          if (failure == null) {
            left.removeIf(set -> set.contains(owner));
          } else {
            failures.put(owner, FailureInspector.cause(failure));
          }
          return null;
        });
  }

  private static boolean lacksService(Throwable failure) {
    return Result.ofFailure(failure) instanceof Result.NotOpen;
  }

  @Override
  public void close() {
    tools.channel.close();
  }
}
