package io.quorate.replication.parameters.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.transport.failure.NoServiceException;
import io.quorate.core.transport.failure.NotListeningException;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.SlotAssignmentPlan;
import io.quorate.replication.parameters.core.SlotLeaderCore;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.training.TrainingException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Drives the placement of a job's rows in one term. Owned by its event loop. */
final class SlotLeaderDriver implements ParameterMessenger.Role {
  private static final Logger log = LoggerFactory.getLogger(SlotLeaderDriver.class);
  private static final long TICK_NANOS = 50_000_000;
  private static final long SAY_NANOS = 5_000_000_000L;
  private static final long ZONE_NANOS = 5_000_000_000L;
  private static final int SNAPSHOT_ATTEMPTS = 100;

  /** Time limit for a snapshot; a slower disk is unusable for checkpoints. */
  private static final long SNAPSHOT_NANOS = 300_000_000_000L;

  /**
   * Refused connections after which a process counts as ended; a single one may have other reasons.
   */
  private static final int REFUSALS = 3;

  private final Environment environment;
  private final ParameterJobSettings job;
  private final EventLoop loop;
  private final ParameterMessenger messenger;
  private final SlotLeaderCore core;
  private final Consumer<SnapshotId> announcement;
  private final InitialRowsCheck initialRowsCheck;
  private final CompletableFuture<Void> running = new CompletableFuture<>();
  private final Set<NodeId> pinged = new TreeSet<>();
  private final Map<NodeId, Integer> refusals = new TreeMap<>();

  /** The first question for the zone of each server. */
  private final Map<NodeId, CompletableFuture<?>> located = new TreeMap<>();

  private long zonesAskedNanos;
  private String said = "";
  private long saidNanos;

  /** The term of the snapshots; known once the rows are restored. */
  private volatile long term;

  private boolean closed;

  /**
   * Creates a driver for {@code core}.
   *
   * @param trains whether steps are taken, or rows only served
   * @param stepTimeout limit for the wait for rows
   * @param announcement receives each snapshot that a checkpoint contains
   */
  SlotLeaderDriver(
      Environment environment,
      ParameterJobSettings job,
      EventLoop loop,
      ParameterMessenger messenger,
      SlotLeaderCore core,
      boolean trains,
      Duration stepTimeout,
      Consumer<SnapshotId> announcement) {
    this.announcement = announcement;
    this.environment = environment;
    this.job = job;
    this.loop = loop;
    this.messenger = messenger;
    this.core = core;
    this.initialRowsCheck = new InitialRowsCheck(job, messenger, core, trains, stepTimeout);
  }

  /**
   * Starts from {@code base}. Completes once all rows are at their owners, and fails with the
   * reason if rows are not available. Call this on the loop.
   *
   * @param kept the snapshots of all checkpoints
   * @param archived restores the rows of {@code base} that the nodes lack
   */
  CompletableFuture<Void> begin(
      SnapshotId base, List<SnapshotId> kept, Optional<ArchivedRowRestore> archived) {
    saidNanos = nowNanos();
    zonesAskedNanos = saidNanos;
    core.begin(base, kept, nowNanos());
    initialRowsCheck.begin(base, archived, nowNanos());
    tick();
    return running;
  }

  /** The older checkpoint from which the leader has begun, if the rows of the base are lost. */
  Optional<CheckpointInfo> fallback() {
    return initialRowsCheck.fallback();
  }

  long term() {
    return term;
  }

  private void tick() {
    if (closed) {
      return;
    }
    core.tick(nowNanos());
    core.quiet(nowNanos()).forEach(this::ping);
    if (nowNanos() - zonesAskedNanos >= ZONE_NANOS) {
      // A server may have restarted in another zone.
      zonesAskedNanos = nowNanos();
      locate(core.present());
    }
    look();
    loop.schedule(TICK_NANOS, this::tick);
  }

  private CompletableFuture<?> locate(List<NodeId> servers) {
    return messenger.zones().ask(servers).thenAccept(core::inZones);
  }

  /**
   * Checks whether an unreachable server is alive. A server whose process has ended refuses
   * connections, and is removed at once. A server that is paused, disconnected or busy has the time
   * set in the options.
   */
  private void ping(NodeId node) {
    if (!pinged.add(node)) {
      return;
    }
    messenger
        .ask(node, new ParameterRequest.Ping())
        .whenComplete((answer, failure) -> {
          pinged.remove(node);
          // A full queue or a slow handshake is a refusal too, but the process may still run.
          Throwable cause = FailureInspector.cause(failure);
          boolean refused =
              cause instanceof NotListeningException || cause instanceof NoServiceException;
          if (!refused) {
            refusals.remove(node);
          } else if (refusals.merge(node, 1, Integer::sum) == REFUSALS) {
            refusals.remove(node);
            core.gone(node, nowNanos());
            look();
          }
        });
  }

  private void look() {
    if (!running.isDone()) {
      term = core.term();
      initialRowsCheck.look(nowNanos());
      initialRowsCheck
          .outcome()
          .ifPresent(problem -> {
            if (problem.isEmpty()) {
              running.complete(null);
            } else {
              closed = true;
              running.completeExceptionally(new TrainingException(problem));
            }
          });
    }
    if (core.isRunning()) {
      saidNanos = nowNanos();
    } else if (nowNanos() - saidNanos > SAY_NANOS) {
      saidNanos = nowNanos();
      log.info("training is waiting for rows job={} for={}", job.name, core.waitingFor());
    }
    if (!core.problem().equals(said)) {
      said = core.problem();
      log.error("rows lost job={} problem={}", job.name, said);
    }
  }

  @Override
  public void answer(ParameterRequest question, NodeId from, Consumer<ParameterResponse> reply) {
    if (question instanceof ParameterRequest.GaveUp gaveUp) {
      core.gaveUp(from, gaveUp.reason(), nowNanos());
      reply.accept(new ParameterResponse.Taken());
      look();
      return;
    }
    ParameterRequest.Hello hello = (ParameterRequest.Hello) question;
    if (!hello.description().equals(job.description())) {
      String reason =
          from
              + " has other options for the tables: "
              + hello.description()
              + "; expected "
              + job.description();
      initialRowsCheck.refused(from, reason);
      reply.accept(new ParameterResponse.Refused(reason));
      return;
    }
    if (hello.status().serves()
        && !located.computeIfAbsent(from, node -> locate(List.of(node))).isDone()) {
      // Otherwise rows would move to the server, and again once its zone is known.
      reply.accept(new ParameterResponse.Later("the leader waits for the zone of " + from));
      return;
    }
    SlotAssignmentPlan plan = core.hello(from, hello.status(), nowNanos());
    reply.accept(
        core.hasTerm()
            ? new ParameterResponse.Planned(plan)
            : new ParameterResponse.Later("the leader waits for " + core.waitingFor()));
    look();
  }

  /** Makes the rows as of {@code snapshot} durable; afterwards at least one node has each slot. */
  CompletableFuture<Void> snapshot(SnapshotId snapshot) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    loop.execute(() -> snapshot(snapshot, nowNanos(), SNAPSHOT_ATTEMPTS, done));
    return done;
  }

  private void snapshot(
      SnapshotId snapshot, long beganNanos, int attempts, CompletableFuture<Void> done) {
    Set<NodeId> members = core.members();
    List<CompletableFuture<Optional<BitSet>>> all = new ArrayList<>();
    List<String> problems = new ArrayList<>();
    boolean[] busy = {false};
    for (NodeId member : members) {
      all.add(
          messenger
              .ask(member, core.question(snapshot, member))
              .handle((answer, failure) -> {
                if (answer instanceof ParameterResponse.Written written) {
                  return Optional.of(written.slots());
                }
                busy[0] |= answer instanceof ParameterResponse.Later;
                problems.add(member + ": " + reason(answer, failure));
                return Optional.empty();
              }));
    }
    FutureCombinators.all(all)
        .thenRun(() -> {
          BitSet slots = new BitSet();
          all.forEach(one -> one.join().ifPresent(slots::or));
          if (!core.problem().isEmpty()) {
            // The rows may belong to an earlier step by now.
            done.completeExceptionally(new TrainingException(core.problem()));
            return;
          }
          // Nodes that died meanwhile are excluded.
          boolean heard = problems.isEmpty() || !core.members().equals(members);
          if (heard && slots.cardinality() == job.slots) {
            done.complete(null);
          } else if (attempts == 1 || closed || nowNanos() - beganNanos > SNAPSHOT_NANOS) {
            done.completeExceptionally(
                new RefusedException(
                    "rows of snapshot "
                        + snapshot
                        + " are not saved, "
                        + slots.cardinality()
                        + " of "
                        + job.slots
                        + " slots are: "
                        + problems));
          } else {
            int left = busy[0] ? attempts : attempts - 1;
            loop.schedule(TICK_NANOS, () -> snapshot(snapshot, beganNanos, left, done));
          }
        });
  }

  private static String reason(ParameterResponse answer, Throwable failure) {
    return switch (answer) {
      case null -> "" + FailureInspector.cause(failure);
      case ParameterResponse.Refused(String reason) -> reason;
      case ParameterResponse.Later(String reason) -> reason;
      case ParameterResponse.Planned _,
          ParameterResponse.Values _,
          ParameterResponse.Taken _,
          ParameterResponse.Over _,
          ParameterResponse.Part _,
          ParameterResponse.Written _,
          ParameterResponse.Renewed _,
          ParameterResponse.Described _,
          ParameterResponse.Scanned _ ->
          "" + FailureInspector.cause(failure);
    };
  }

  void published(SnapshotId snapshot) {
    loop.execute(() -> {
      core.published(snapshot);
      announcement.accept(snapshot);
    });
  }

  /** The newest version. */
  SnapshotId newest() {
    return core.published();
  }

  /** Makes servers keep this version until it is released. */
  void hold(SnapshotId snapshot) {
    core.hold(snapshot);
  }

  void release(SnapshotId snapshot) {
    core.release(snapshot);
  }

  boolean isClosed() {
    return closed;
  }

  /** Returns whether the initial checkpoint has rows of {@code table}. */
  boolean hasStored(String table) {
    return initialRowsCheck.hasStored(table);
  }

  void kept(List<SnapshotId> snapshots) {
    loop.execute(() -> core.kept(snapshots));
  }

  void close(String reason) {
    closed = true;
    initialRowsCheck.close();
    running.completeExceptionally(new RefusedException(reason));
  }

  private long nowNanos() {
    return environment.clock().monotonicNanos();
  }
}
