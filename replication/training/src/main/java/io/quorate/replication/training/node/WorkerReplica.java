package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Request;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.ShardSumTree;
import io.quorate.replication.training.core.ShardSumTree.Subtree;
import io.quorate.replication.training.core.StepReducer;
import io.quorate.replication.training.core.TrainingMessage;
import io.quorate.replication.training.core.TrainingState;
import io.quorate.replication.training.core.VectorBlockRunner;
import io.quorate.replication.training.optimizer.ElementwiseOptimizer.Update;
import io.quorate.replication.training.optimizer.OptimizerCodec;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A worker's part in the rounds among workers: adds its gradients, exchanges the sums, and applies
 * the total once the master has committed it. A worker without the optimizer's state cannot apply
 * it, and fetches the next parameters instead. Owned by the event loop.
 */
final class WorkerReplica {
  private static final Logger log = LoggerFactory.getLogger(WorkerReplica.class);

  /** The wait for a commit that the next task has overtaken. */
  private static final long COMMIT_NANOS = 250_000_000;

  /** The state of one round. */
  private final class Sums implements RoundSums.Arithmetic<float[]> {
    final PeerMessage.Round round;
    final long joins = link.joins();
    final ShardSumTree tree;
    final SumExchange exchange;

    final RoundSums<float[]> held;
    final CompletableFuture<Void> committed = new CompletableFuture<>();

    /** Null before the exchange. */
    PeerMessage.Roster roster;

    boolean wantsTotal;
    long rosterNanos;

    /** The wait for the commit and the rest of the total, once the next step has begun. */
    long patienceNanos = COMMIT_NANOS;

    Sums(PeerMessage.Round round, boolean chained) {
      this.round = round;
      this.tree = ShardSumTree.of(link.options(), chained);
      this.exchange = new SumExchange(link.sender(), tree);
      this.held = new RoundSums<>(tree, this);
    }

    @Override
    public CompletableFuture<?> add(float[] sum, float[] sibling) {
      return scope
          .blocking(thread, () -> tree.add(sum, sibling, sum.length))
          .whenComplete((added, failure) -> free(sibling));
    }

    @Override
    public void free(float[] vector) {
      pool.give(vector);
    }
  }

  private final Scope scope;
  private final MasterLink link;
  private final GradientPool pool;
  private final Executor thread;
  private final VectorBlockRunner blocks;

  /** Null outside of a round. */
  private Sums sums;

  /** The vectors of state that the last commit needed; -1 if this worker could not hold them. */
  private int neededSlots;

  /** The value of {@link MasterLink#joins} at that commit. The master's own worker gets none. */
  private long commitJoins = -1;

  WorkerReplica(Environment environment, Scope scope, MasterLink link, GradientPool pool) {
    this.scope = scope;
    this.link = link;
    this.pool = pool;
    String job = link.options().job();
    this.thread = environment.blockingExecutor("training-replica-" + job);
    this.blocks = ParallelBlockRunner.of(environment, job);
  }

  /** Enters the round of {@code task}. */
  CompletableFuture<Void> begin(TrainingMessage.Task task) {
    return committedBefore(task.work().step()).thenRun(() -> enter(task));
  }

  /** Completes once the commit that leads to {@code step} has had time to take effect. */
  private CompletableFuture<Void> committedBefore(long step) {
    Sums own = sums;
    if (own == null
        || own.roster == null
        || step != own.round.step() + 1
        || own.committed.isDone()
        || own.exchange.done().isCompletedExceptionally()) {
      return CompletableFuture.allOf();
    }
    scope.schedule(own.patienceNanos, () -> own.committed.complete(null));
    return own.committed;
  }

  private void enter(TrainingMessage.Task task) {
    PeerMessage.Round round = task.roundId();
    if (!isIn(round)) {
      end();
      sums = task.round() > 0 ? new Sums(round, task.chained()) : null;
    }
    if (sums == null) {
      pool.shrink();
    }
  }

  private boolean isIn(PeerMessage.Round round) {
    // A restarted master may reuse its term and the numbers of rounds, but must be joined again.
    return sums != null && sums.round.equals(round) && sums.joins == link.joins();
  }

  /** Drops the sums of the present round. */
  void end() {
    if (sums != null) {
      sums.exchange.stop("the round is over on " + link.sender().self());
      sums.held.close();
      sums = null;
    }
  }

  /** An array for the gradient of {@code task}; empty if the result must go to the master. */
  Optional<float[]> borrow(TrainingMessage.Task task) {
    Optional<float[]> vector = task.round() > 0 ? pool.take() : Optional.empty();
    if (task.round() > 0 && vector.isEmpty()) {
      end();
      pool.shrink();
    }
    return vector;
  }

  void giveBack(float[] vector) {
    pool.give(vector);
  }

  /** The sums that take the gradient of {@code task}; empty if its round is over. */
  Optional<RoundSums<float[]>> sumsOf(TrainingMessage.Task task) {
    return isIn(task.roundId()) ? Optional.of(sums.held) : Optional.empty();
  }

  void serve(Request request, TrainingMessage message) {
    if (message instanceof TrainingMessage.Fetch fetch) {
      answer(request, committedBefore(fetch.version()).thenCompose(over -> link.relay(fetch)));
    } else if (!(message instanceof PeerMessage.OfRound asked) || !isIn(asked.round())) {
      request.refuse("node " + link.sender().self() + " is not the master, nor in that round");
    } else {
      serveInRound(request, asked);
    }
  }

  private void serveInRound(Request request, PeerMessage.OfRound message) {
    switch (message) {
      case PeerMessage.Exchange exchange -> sums.exchange.serve(request, exchange);
      case PeerMessage.Roster roster -> {
        Sums own = sums;
        own.roster = roster;
        own.rosterNanos = scope.nowNanos();
        answer(
            request,
            own.held
                .judged()
                .thenCompose(all -> own.held.added())
                .thenCompose(all -> exchange(own, roster))
                .thenApply(total -> new TrainingMessage.Taken().encode()));
      }
      case PeerMessage.Commit commit -> {
        request.respond(new TrainingMessage.Taken().encode());
        Sums own = sums;
        own.patienceNanos += scope.nowNanos() - own.rosterNanos;
        own.exchange
            .done()
            .thenAccept(total -> commit(own, commit, total))
            .exceptionally(failure -> {
              log.debug("commit not applied, the worker fetches the next parameters", failure);
              return null;
            });
      }
    }
  }

  private static void answer(Request request, CompletableFuture<byte[]> answer) {
    answer.whenComplete((bytes, failure) -> {
      if (failure == null) {
        request.respondAndRecycle(bytes);
      } else {
        request.refuse(FailureInspector.text(FailureInspector.cause(failure)));
      }
    });
  }

  private CompletableFuture<float[]> exchange(Sums own, PeerMessage.Roster roster) {
    Map<Subtree, float[]> parts = own.held.parts();
    if (parts.isEmpty()) {
      own.exchange.stop("no gradient is known to count");
    } else if (own == sums) {
      link.sender().meet(roster.members());
      own.wantsTotal = commitJoins != own.joins || link.slots() == neededSlots;
      own.exchange.begin(roster, parts, parts.values().iterator().next(), own.wantsTotal);
    }
    return own.exchange.done();
  }

  /** The total of {@code round} for the master of this node. It is unused until the next task. */
  float[] total(PeerMessage.Round round) {
    if (!isIn(round)) {
      throw new RefusedException("the master's own worker has left the round");
    }
    sums.committed.complete(null);
    return sums.exchange.done().getNow(null);
  }

  private void commit(Sums own, PeerMessage.Commit commit, float[] total) {
    link.committed(own.roster);
    commitJoins = own.joins;
    boolean usable = commit.optimizer().length() > 0 && pool.reserveSlots(commit.slots());
    neededSlots = usable ? commit.slots() : -1;
    if (usable) {
      own.held.parts().values().remove(total);
      link.advance(
              commit,
              own.wantsTotal,
              (parameters, slots) ->
                  scope.blocking(thread, () -> apply(commit, parameters, total, slots)))
          .whenComplete((applied, failure) -> pool.give(total));
    }
    end();
    own.committed.complete(null);
  }

  private float[] apply(
      PeerMessage.Commit commit, float[] parameters, float[] total, float[][] slots) {
    long step = commit.round().step();
    if (commit.checksum() != 0 && commit.checksum() != TrainingState.checksum(parameters, slots)) {
      log.warn(
          "replica differs from the master and is replaced; check this machine, and that the"
              + " gradient function does not change the parameters job={} step={}",
          link.options().job(),
          step);
      throw new MasterLink.OverException("the replica differs from the master");
    }
    Optimizer optimizer = OptimizerCodec.read(commit.optimizer().reader());
    new StepReducer(link.options().codec(), optimizer, blocks)
        .apply(optimizer, new Update(parameters, total, commit.weight(), slots, step));
    return parameters;
  }
}
