package io.quorate.examples.conditions;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Members take turns in requesting a lock. A holder keeps it until another member was refused. */
final class LockWorkload extends Workload {
  private Function<NodeId, Coordination> shared;
  private Optional<Holder> holder = Optional.empty();
  private long highestToken = Long.MIN_VALUE;

  private record Holder(Environment process, DistributedLock.Held lock) {}

  LockWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    List<NodeId> members = cluster.members();
    shared = cluster.start(members, node -> Coordination.open(Raft.open(node), members));
  }

  /** A request to the leader for a turn, then a conditional write through the leader. */
  @Override
  Optional<Cost> cost() {
    return Optional.of(Cost.trips(0, 3));
  }

  @Override
  long term() {
    return shared.apply(cluster.victim()).node().status().term();
  }

  @Override
  CompletableFuture<?> operate(int number) {
    NodeId caller = cluster.caller(number);
    Environment process = cluster.sim().node(caller).environment();
    return shared
        .apply(caller)
        .lock("invoices")
        .tryAcquire()
        .thenAccept(held -> held.ifPresentOrElse(lock -> acquired(process, lock), this::release));
  }

  /** Every member can still get the lock, so no earlier holder blocks it. */
  @Override
  void verify() {
    for (NodeId node : cluster.members()) {
      release();
      DistributedLock lock = shared.apply(node).lock("invoices");
      DistributedLock.Held held =
          cluster
              .await(lock.acquire(Duration.ofMinutes(1)))
              .orElseThrow(() -> new StalledException("the lock stays taken without a holder"));
      acquired(cluster.sim().node(node).environment(), held);
    }
    release();
  }

  private void acquired(Environment process, DistributedLock.Held lock) {
    boolean shares =
        holder.isPresent()
            && cluster.isAlive(holder.get().process())
            && holder.get().lock().isHeld();
    cluster.requireSafe(!shares, process.self() + " got a lock that another process holds");
    cluster.requireSafe(
        lock.fencingToken() > highestToken,
        "fencing token " + lock.fencingToken() + " follows " + highestToken);
    highestToken = lock.fencingToken();
    release();
    holder = Optional.of(new Holder(process, lock));
  }

  private void release() {
    if (holder.isPresent() && cluster.isAlive(holder.get().process())) {
      holder.get().lock().close();
    }
    holder = Optional.empty();
  }
}
