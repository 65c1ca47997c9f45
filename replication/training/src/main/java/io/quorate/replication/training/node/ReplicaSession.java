package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Request;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.ReplicaVector;
import io.quorate.replication.training.ReplicaVector.Precision;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.ReplicaMessage;
import io.quorate.replication.training.core.ReplicaStamp;
import io.quorate.replication.training.core.ShardSumTree;
import io.quorate.replication.training.core.TrainingMessage;
import io.quorate.replication.training.optimizer.OptimizerCodec;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's {@link Replica} during one attempt of a job. It takes the rounds and copies that the
 * joined master orders, and serves vectors to other replicas. The state outlasts the node's masters
 * and workers, so a new master can continue from it.
 *
 * <p>The stamp changes when a change is queued for the replica. Later calls wait behind that
 * change, so they see the state of the stamp. Owned by the event loop of masters and workers.
 */
public final class ReplicaSession {
  private static final Logger log = LoggerFactory.getLogger(ReplicaSession.class);

  /** The wait of a pull for its values. Its sender then asks again, and knows this node alive. */
  private static final long PARK_NANOS = 200_000_000;

  private static final int MAX_REASON = 500;
  private static final byte[] NOT_YET = {};

  private record Parked(Request request, ReplicaMessage.Pull pull, long sinceNanos) {}

  private final NodeId self;
  private final Scope scope;
  private final TrainingOptions options;
  private final ReplicaAccess access;
  private final BucketTransfer transfer;
  private final Executor reader;
  private final int slots;
  private final long attempt;
  private final List<Parked> parked = new ArrayList<>();
  private boolean isSweeping;
  private ReplicaStamp stamp = ReplicaStamp.NONE;

  /** Completes with the next change of {@link #stamp} or of the master. */
  private CompletableFuture<Void> changed = new CompletableFuture<>();

  /** Completes when the replica has taken the last committed step. */
  private CompletableFuture<Void> applied = CompletableFuture.allOf();

  /** The last result of {@link #free}. */
  private CompletableFuture<Void> free = CompletableFuture.allOf();

  /** The term of the joined master; -1 for none. */
  private long term = -1;

  /** Counts the joins, commits and restores, each of which makes an earlier restore obsolete. */
  private long generation;

  private TrainingRequestSender sender;
  private Optional<ReplicaRound> round = Optional.empty();
  private long roundBeganNanos;
  private Optional<ReplicaSnapshot> newest = Optional.empty();

  /** The snapshot of the present state that other replicas copy. */
  private Optional<ReplicaSnapshot> served = Optional.empty();

  /** Creates a session for an optimizer with {@code slots}. Thread-safe. */
  public ReplicaSession(
      Environment environment,
      TrainingOptions options,
      Replica<?> replica,
      int slots,
      long attempt) {
    this.self = environment.self();
    this.scope = new Scope(environment.eventLoop("training"), environment.clock(), "the replica");
    this.options = options;
    this.access = new ReplicaAccess(environment, scope, options.job(), replica);
    this.transfer = new BucketTransfer(environment, scope, access, options);
    this.reader = environment.blockingExecutor("training-snapshot-" + options.job());
    this.slots = slots;
    this.attempt = attempt;
  }

  ReplicaAccess access() {
    return access;
  }

  /** The thread that reads whole snapshots. */
  Executor reader() {
    return reader;
  }

  long attempt() {
    return attempt;
  }

  /** Completes with the failure that has made the replica unusable. Thread-safe. */
  CompletableFuture<Throwable> broken() {
    return access.broken();
  }

  /** Completes when the replica's running calls have returned, and never fails. Thread-safe. */
  CompletableFuture<Void> free() {
    return scope
        .call(() -> {
          // Probes must not pile up behind a call that hangs.
          free = free.isDone() ? access.probe() : free;
          return free;
        })
        .exceptionally(refused -> null);
  }

  /** The time after which a busy replica counts as absent. Thread-safe. */
  long patienceNanos() {
    return options.limits().workerTimeout().toNanos();
  }

  /** Completes once the replica is no longer used. Thread-safe. */
  CompletableFuture<Void> close() {
    CompletableFuture<Void> released = access.close();
    scope.execute(this::leaveMaster);
    return released;
  }

  /** Ignores the earlier master from now on, and returns the stamp of the state. */
  ReplicaStamp leaveMaster() {
    term = -1;
    generation++;
    endRound();
    setStamp(stamp);
    return stamp;
  }

  /** Follows the master of {@code newTerm}, and returns the stamp of the state. */
  ReplicaStamp join(long newTerm, TrainingRequestSender own) {
    sender = own;
    transfer.use(own);
    leaveMaster();
    term = newTerm;
    return stamp;
  }

  private void setStamp(ReplicaStamp next) {
    stamp = next;
    served.ifPresent(ReplicaSnapshot::release);
    served = Optional.empty();
    CompletableFuture<Void> earlier = changed;
    changed = new CompletableFuture<>();
    // A waiting task must not begin before the caller has finished.
    if (earlier.getNumberOfDependents() > 0) {
      scope.execute(() -> earlier.complete(null));
    }
  }

  private void endRound() {
    round.ifPresent(ReplicaRound::close);
    round = Optional.empty();
  }

  /** A copy of the present state, which the caller releases. */
  ReplicaSnapshot snapshot(boolean withSlots) {
    int count = withSlots ? slots : 0;
    if (newest.isEmpty() || !newest.get().retain(stamp, count)) {
      newest = Optional.of(new ReplicaSnapshot(access, stamp, count));
    }
    return newest.get();
  }

  /**
   * Enters a round, once the commit before it has arrived. A task may overtake that commit.
   *
   * @return fails with {@link RefusedException} if this replica cannot take part
   */
  CompletableFuture<ReplicaRound> enter(PeerMessage.Round id) {
    boolean mayFollow = round.flatMap(ReplicaRound::next).isPresent();
    if (id.term() == term && id.step() == stamp.step() + 1 && mayFollow) {
      CompletableFuture<Boolean> woken = changed.thenApply(any -> true);
      EventLoop.Timer limit = scope.schedule(patienceNanos(), () -> woken.complete(false));
      return woken.thenCompose(any -> {
        limit.cancel();
        return enterNow(id);
      });
    }
    return enterNow(id);
  }

  private CompletableFuture<ReplicaRound> enterNow(PeerMessage.Round id) {
    if (id.term() != term
        || id.step() != stamp.step()
        || round.filter(own -> own.id().number() > id.number()).isPresent()) {
      return CompletableFuture.failedFuture(
          new RefusedException("the replica has the state of step " + stamp.step()));
    }
    if (round.filter(own -> own.id().equals(id)).isEmpty()) {
      endRound();
      roundBeganNanos = scope.nowNanos();
      ShardSumTree tree = ShardSumTree.of(options, false);
      round = Optional.of(new ReplicaRound(id, self, access, transfer, tree, this::serveParked));
    }
    return CompletableFuture.completedFuture(round.get());
  }

  /** Returns whether {@code message} is for a node's replica, even if the node is the master. */
  static boolean serves(TrainingMessage message) {
    return message instanceof ReplicaMessage.Pull
        || message instanceof ReplicaMessage.HolderRoster
        || message instanceof ReplicaMessage.Restore;
  }

  void serve(Request request, TrainingMessage message) {
    if (message instanceof ReplicaMessage.Pull pull && sender != null && transfer.fits(pull)) {
      pulled(request, pull);
    } else if (message instanceof ReplicaMessage.HolderRoster
        || message instanceof PeerMessage.Commit
        || message instanceof ReplicaMessage.Restore) {
      obey(message).whenComplete((answer, never) -> request.respond(answer.encode()));
    } else {
      request.refuse("node " + self + " is not the master, nor does its replica serve that");
    }
  }

  /** Carries out an order of the master, and returns the answer, which may be a blame. */
  CompletableFuture<TrainingMessage> obey(TrainingMessage order) {
    return FutureCombinators.begun(() -> perform(order))
        .exceptionally(failure -> {
          Throwable cause = FailureInspector.cause(failure);
          return new ReplicaMessage.Blame(
              cause instanceof BucketTransfer.PeerException other ? other.peer() : self,
              Text.excerpt(FailureInspector.reason(cause), MAX_REASON));
        });
  }

  private CompletableFuture<TrainingMessage> perform(TrainingMessage order) {
    if (!(order instanceof PeerMessage any) || term < 0 || any.term() != term) {
      throw new RefusedException("node " + self + " has not joined that master");
    }
    return switch (order) {
      case ReplicaMessage.HolderRoster roster ->
          exchange(roster).thenApply(done -> new TrainingMessage.Taken());
      case PeerMessage.Commit commit -> commit(commit).thenApply(ReplicaMessage.Applied::new);
      case ReplicaMessage.Restore restore ->
          copy(restore).thenApply(done -> new TrainingMessage.Taken());
      default -> throw new AssertionError("no order: " + order);
    };
  }

  private CompletableFuture<Void> exchange(ReplicaMessage.HolderRoster roster) {
    sender.meet(roster.members());
    return enter(roster.round())
        .thenCompose(
            own -> caughtUp().thenCompose(ready -> own.exchange(roster, this::addedInTime)));
  }

  /** Completes when the replica has taken the last committed step, or fails with that step. */
  CompletableFuture<Void> applied() {
    return applied;
  }

  /** Keeps totals from piling up behind a slow gradient that no longer counts. */
  private CompletableFuture<Void> caughtUp() {
    return within(patienceNanos(), applied, "the replica has not yet taken the last step");
  }

  /** The other members would wait for ever. Additions may take as long as the round before them. */
  private CompletableFuture<Void> addedInTime(CompletableFuture<Void> added) {
    long nanos = patienceNanos() + scope.nowNanos() - roundBeganNanos;
    return within(nanos, added, "the replica has not yet added its gradients");
  }

  private CompletableFuture<Void> within(long nanos, CompletableFuture<Void> call, String problem) {
    if (call.isDone()) {
      return call;
    }
    CompletableFuture<Void> ready = call.copy();
    EventLoop.Timer limit =
        scope.schedule(nanos, () -> ready.completeExceptionally(new RefusedException(problem)));
    return ready.whenComplete((done, failure) -> limit.cancel());
  }

  /**
   * Takes a step with the total of the present round.
   *
   * @return the checksum of the state before the step if the commit requests it, and otherwise 0
   */
  CompletableFuture<Integer> commit(PeerMessage.Commit commit) {
    Optional<ReplicaStamp> next =
        round.filter(own -> own.id().equals(commit.round())).flatMap(ReplicaRound::next);
    if (next.isEmpty()) {
      return CompletableFuture.failedFuture(new RefusedException("the total is missing"));
    }
    CompletableFuture<Integer> checksum =
        commit.checksum() == 0 ? CompletableFuture.completedFuture(0) : checksum();
    ReplicaAccess.Vector total = round.get().takeTotal();
    generation++;
    endRound();
    setStamp(next.get());
    applied =
        access
            .step(replica -> apply(replica, total, commit))
            .whenComplete(
                (done, failure) -> Optional.ofNullable(failure).ifPresent(_ -> discardState()));
    return applied.thenCompose(done -> checksum);
  }

  private void discardState() {
    endRound();
    setStamp(ReplicaStamp.NONE);
  }

  private static void apply(
      Replica<?> replica, ReplicaAccess.Vector total, PeerMessage.Commit commit) {
    if (commit.weight() > 0) {
      Optimizer optimizer = OptimizerCodec.read(commit.optimizer().reader());
      total.use(sum -> replica.apply(sum, commit.weight(), optimizer, commit.round().step()));
    }
    total.close();
  }

  /** The checksum of the present state; 0 if there is no memory for a snapshot. */
  private CompletableFuture<Integer> checksum() {
    ReplicaSnapshot snapshot = snapshot(true);
    return snapshot
        .checksum(reader)
        .handle((checksum, failure) -> {
          snapshot.release();
          if (failure != null) {
            log.debug("state of the replica not compared", failure);
          }
          return failure == null ? checksum : 0;
        });
  }

  private CompletableFuture<Void> copy(ReplicaMessage.Restore order) {
    sender.meet(order.source());
    long own = generation + 1;
    return restore(
        order.state(),
        1 + slots,
        (index, vector) -> {
          BucketTransfer.Remote source =
              new BucketTransfer.Remote(
                  order.source().id(),
                  new ReplicaMessage.State(order.state(), index),
                  Precision.FLOAT32,
                  () -> generation == own);
          return transfer.copy(source, 0, access.size(), 1, vector);
        });
  }

  /** The source of a state's vectors. */
  interface Filler {
    CompletableFuture<?> fill(int index, ReplicaAccess.Vector vector);
  }

  /** Replaces the state with {@code count} vectors, or leaves it as it is if one of them fails. */
  CompletableFuture<Void> restore(ReplicaStamp next, int count, Filler filler) {
    access.confirmFailedStep();
    endRound();
    long own = ++generation;
    List<ReplicaAccess.Vector> vectors = new ArrayList<>();
    CompletableFuture<?> filled = CompletableFuture.allOf();
    for (int i = 0; i < count; i++) {
      filled =
          filled
              .thenCompose(earlier -> access.newVector())
              .thenComposeAsync(
                  vector -> {
                    vectors.add(vector);
                    return filler.fill(vectors.size() - 1, vector);
                  },
                  scope);
    }
    return filled
        .thenComposeAsync(
            all -> {
              if (generation != own) {
                throw new RefusedException("the state is no longer wanted");
              }
              endRound();
              setStamp(next);
              return access.change(replica -> restore(replica, vectors, new ArrayList<>()));
            },
            scope)
        .whenCompleteAsync((done, failure) -> vectors.forEach(ReplicaAccess.Vector::close), scope);
  }

  private static void restore(
      Replica<?> replica, List<ReplicaAccess.Vector> vectors, List<ReplicaVector> opened) {
    if (opened.size() == vectors.size()) {
      replica.restore(List.copyOf(opened));
      return;
    }
    vectors
        .get(opened.size())
        .use(values -> {
          opened.add(values);
          restore(replica, vectors, opened);
        });
  }

  private void pulled(Request request, ReplicaMessage.Pull pull) {
    if (pull.source() instanceof ReplicaMessage.State(ReplicaStamp wanted, int index)) {
      if (!wanted.equals(stamp) || index > slots) {
        request.refuse("node " + self + " has another state");
        return;
      }
      served = served.or(() -> Optional.of(snapshot(true)));
    }
    Parked own = new Parked(request, pull, scope.nowNanos());
    if (!tryServe(own)) {
      parked.add(own);
      sweepLater();
    }
  }

  private boolean tryServe(Parked own) {
    if (own.pull.source() instanceof ReplicaMessage.State(ReplicaStamp wanted, int index)) {
      return tryServeState(own, wanted, index);
    }
    Optional<ReplicaAccess.Vector> vector = round.flatMap(present -> present.find(own.pull));
    vector.ifPresent(
        found -> transfer.serve(own.request, own.pull, round.get().precision(), found));
    return vector.isPresent();
  }

  private boolean tryServeState(Parked own, ReplicaStamp wanted, int index) {
    if (served.isEmpty() || !wanted.equals(stamp)) {
      return false;
    }
    CompletableFuture<ReplicaAccess.Vector> vector = served.get().vector(index);
    if (!vector.isDone()) {
      // The snapshot waits for a running gradient.
      vector.whenCompleteAsync((found, failure) -> serveParked(), scope);
      return false;
    }
    if (vector.isCompletedExceptionally()) {
      own.request.refuse("no snapshot: " + FailureInspector.text(vector.exceptionNow()));
      served.get().release();
      served = Optional.empty();
    } else {
      transfer.serve(own.request, own.pull, Precision.FLOAT32, vector.resultNow());
    }
    return true;
  }

  private void serveParked() {
    parked.removeIf(this::tryServe);
  }

  private void sweepLater() {
    if (!isSweeping && !parked.isEmpty()) {
      isSweeping = true;
      scope.schedule(PARK_NANOS / 2, this::sweep);
    }
  }

  private void sweep() {
    isSweeping = false;
    long nowNanos = scope.nowNanos();
    while (!parked.isEmpty() && nowNanos - parked.getFirst().sinceNanos >= PARK_NANOS) {
      parked.removeFirst().request.respond(NOT_YET);
    }
    sweepLater();
  }
}
