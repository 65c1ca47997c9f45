package io.quorate.replication.parameters.node;

import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.parameters.RowUsage;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.RowServerStatus;
import io.quorate.replication.parameters.core.SlotAssignmentPlan;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.parameters.rows.RowServer;
import io.quorate.replication.parameters.rows.SlotCopySource;
import java.io.ByteArrayOutputStream;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives the row server of this node. Forwards questions to the thread that owns the rows, with
 * lookups first; reports to the leader, and follows its plan.
 */
final class RowServerDriver implements ParameterMessenger.Role {
  private static final Logger log = LoggerFactory.getLogger(RowServerDriver.class);
  private static final long HELLO_NANOS = 100_000_000;

  /** Time after which rows whose thread is stuck in one task count as lost. */
  private static final long STUCK_NANOS = 30_000_000_000L;

  /** Delay until a restart after a failure of the disk, which may have free space again by then. */
  private static final long PAUSE_NANOS = 5_000_000_000L;

  /** Time without a plan after which the job counts as not running. */
  private static final long IDLE_NANOS = 3_000_000_000L;

  private static final StepRetryRule RESUMING =
      StepRetryRule.pausing(HELLO_NANOS, HELLO_NANOS).within(STUCK_NANOS);

  private final Environment environment;
  private final ParameterJobSettings job;
  private final Scope loop;
  private final ParameterMessenger messenger;
  private final PlanLookup plans;
  private final Executor thread;
  private final Executor disk;
  private final RowServer rows;
  private final Queue<Runnable> urgent = new ConcurrentLinkedQueue<>();
  private final CompletableFuture<Void> left = new CompletableFuture<>();
  private RowServerStatus status;
  static final RowUsage NO_ROWS = new RowUsage(0, 0, 0);

  private volatile RowUsage usage = NO_ROWS;
  private long heardNanos;

  /** The time of the last plan, or of the start. */
  private long plannedNanos;

  /** The last plan; {@link SlotAssignmentPlan#NONE} before the first. */
  private SlotAssignmentPlan plan = SlotAssignmentPlan.NONE;

  private boolean looking;

  /** Slots that are being copied to this node. */
  private final Set<Integer> copying = new TreeSet<>();

  /** For each node that copies slots from this one. Owned by the rows' thread. */
  private final Map<NodeId, SlotPartSizer> sizers = new TreeMap<>();

  private boolean leaving;
  private boolean closed;

  /** True if the rows are unusable after a failure. Set by their thread. */
  private volatile boolean spoiled;

  /** Opens the rows; waits for the disk. */
  RowServerDriver(
      Environment environment,
      ParameterJobSettings job,
      Scope loop,
      ParameterMessenger messenger,
      PlanLookup plans,
      String directory,
      long memoryBytes) {
    this.environment = environment;
    this.job = job;
    this.loop = loop;
    this.messenger = messenger;
    this.plans = plans;
    this.thread = environment.blockingExecutor("parameters-" + job.name);
    this.disk = environment.blockingExecutor("parameters-disk-" + job.name);
    this.rows =
        new RowServer(
            job,
            environment.storage(),
            directory,
            memoryBytes,
            this::run,
            disk,
            this::answerUrgent);
    this.status = rows.status();
    this.heardNanos = environment.clock().monotonicNanos();
    this.plannedNanos = heardNanos;
    Metrics metrics = environment.metrics();
    metrics.gauge("parameter_rows", () -> usage.rows(), "job", job.name);
    metrics.gauge("parameter_row_bytes", () -> usage.rowBytes(), "job", job.name);
    metrics.gauge("parameter_memory_bytes", () -> usage.memoryBytes(), "job", job.name);
  }

  RowUsage usage() {
    return usage;
  }

  /** Starts to report to the leader. Call this on the loop. */
  void begin() {
    if (closed) {
      return;
    }
    observe();
    if (!spoiled && environment.clock().monotonicNanos() - heardNanos < STUCK_NANOS) {
      plans
          .hello(status)
          .whenComplete((plan, failure) -> {
            if (failure == null) {
              follow(plan);
            }
          });
    }
    loop.schedule(HELLO_NANOS, this::begin);
  }

  private void follow(SlotAssignmentPlan plan) {
    this.plan = plan;
    plannedNanos = loop.nowNanos();
    if (leaving && plan.settled() && status.complete().isEmpty()) {
      left.complete(null);
    }
    run(() -> rows.adopt(plan, environment.self()));
    observe();
  }

  /** Reads the state of the rows, and copies missing slots. */
  private void observe() {
    if (looking) {
      return;
    }
    looking = true;
    run(() -> {
      usage = rows.usage();
      RowServerStatus now = rows.status();
      Map<Integer, NodeId> missing = rows.missing(environment.self());
      long epoch = rows.epoch();
      loop.execute(() -> {
        looking = false;
        heardNanos = environment.clock().monotonicNanos();
        status = now;
        missing.entrySet().stream()
            .filter(next -> !copying.contains(next.getKey()))
            .limit(SlotCopySource.AT_ONCE - copying.size())
            .toList()
            .forEach(next -> copy(next.getKey(), next.getValue(), epoch));
      });
    });
  }

  private void copy(int slot, NodeId source, long epoch) {
    if (closed) {
      return;
    }
    copying.add(slot);
    long term = status.term();
    long ticket = status.ticket();
    copyRest(slot, source, term, epoch, new ByteArrayOutputStream())
        .whenComplete((content, failure) -> {
          copying.remove(slot);
          if (failure == null) {
            run(() -> rows.install(term, ticket, content));
            // Starts the next copy without waiting for the next report.
            observe();
          } else {
            log.debug("slot not copied yet slot={} from={}", slot, source, failure);
          }
        });
  }

  private CompletableFuture<byte[]> copyRest(
      int slot, NodeId source, long term, long epoch, ByteArrayOutputStream content) {
    ParameterRequest next = new ParameterRequest.Copy(term, epoch, slot, content.size());
    // On a busy link, a copy that began again after each late part would never end.
    return loop.repeat(
            () -> messenger.ask(source, next),
            RESUMING.after(failure -> plan.term() == term && isSource(source, slot)))
        .thenCompose(answer -> {
          if (!(answer instanceof ParameterResponse.Part part)) {
            return CompletableFuture.failedFuture(new IllegalStateException("" + answer));
          }
          content.writeBytes(part.bytes());
          return content.size() >= part.total()
              ? CompletableFuture.completedFuture(content.toByteArray())
              : copyRest(slot, source, term, epoch, content);
        });
  }

  private boolean isSource(NodeId node, int slot) {
    return slot < plan.sources().size() && plan.sources().get(slot).equals(Optional.of(node));
  }

  @Override
  public void answer(ParameterRequest question, NodeId from, Consumer<ParameterResponse> reply) {
    switch (question) {
      case ParameterRequest.Look _ -> {
        urgent.add(() -> reply.accept(rows.answer(question, from)));
        run(this::answerUrgent);
      }
      case ParameterRequest.Copy copy -> {
        long askedNanos = loop.nowNanos();
        run(() -> reply.accept(part(copy, from, askedNanos)));
      }
      case ParameterRequest.Hello _,
          ParameterRequest.Fetch _,
          ParameterRequest.Add _,
          ParameterRequest.Snapshot _,
          ParameterRequest.Renew _,
          ParameterRequest.Ping _,
          ParameterRequest.Describe _,
          ParameterRequest.GaveUp _,
          ParameterRequest.Put _,
          ParameterRequest.Scan _ ->
          run(() -> {
            ParameterResponse answer;
            try {
              answer = rows.answer(question, from);
            } catch (MalformedException e) {
              answer = new ParameterResponse.Refused(e.getMessage());
            }
            reply.accept(answer);
          });
    }
  }

  private ParameterResponse part(ParameterRequest.Copy copy, NodeId asker, long askedNanos) {
    sizers.values().removeIf(sizer -> sizer.isOutdated(askedNanos));
    SlotPartSizer sizer = sizers.computeIfAbsent(asker, first -> new SlotPartSizer());
    ParameterResponse part = rows.copy(copy, asker, sizer.next(copy, askedNanos));
    sizer.sent(copy.slot(), loop.nowNanos());
    return part;
  }

  private void answerUrgent() {
    for (Runnable next = urgent.poll(); next != null; next = urgent.poll()) {
      next.run();
    }
  }

  /** Runs {@code work} on the rows' thread; any failure makes the rows unusable. */
  private void run(Runnable work) {
    if (closed) {
      return;
    }
    thread.execute(() -> {
      if (spoiled) {
        return;
      }
      try {
        work.run();
      } catch (RejectedExecutionException e) {
        // The environment has closed, and so have the rows.
        return;
      } catch (RuntimeException | Error e) {
        log.error("rows dropped job={} reason={}", job.name, FailureInspector.text(e), e);
        spoiled = true;
        loop.execute(() -> gaveUp(e));
      }
    });
  }

  /**
   * Reports the loss to the leader, which assigns the rows to others. After a failure of the disk,
   * starts again with empty rows.
   */
  private void gaveUp(Throwable problem) {
    plans
        .leader()
        .ifPresent(to ->
            messenger
                .ask(to, new ParameterRequest.GaveUp(FailureInspector.text(problem)))
                .whenComplete((answer, failure) ->
                    log.debug("leader informed node={} answer={}", to, answer, failure)));
    if (!(problem instanceof StorageException)) {
      close();
      return;
    }
    loop.schedule(
        PAUSE_NANOS,
        () -> {
          spoiled = false;
          looking = false;
          run(rows::giveUp);
        });
  }

  /** Returns whether a leader has placed rows lately. */
  boolean isLed() {
    return loop.nowNanos() - plannedNanos < IDLE_NANOS && plan.placement().length > 0;
  }

  /** Returns whether other nodes may still be writing their parts of {@code snapshot}. */
  boolean isUnpublished(SnapshotId snapshot) {
    return isLed() && snapshot.compareTo(plan.published()) > 0;
  }

  /** Returns whether a newer checkpoint has replaced that of {@code snapshot}. */
  boolean isSuperseded(SnapshotId snapshot) {
    return snapshot.compareTo(plan.published()) < 0;
  }

  /** Returns whether all slots have their copies, or no leader places any. */
  boolean isSettled() {
    return isLed()
        ? plan.settled()
        : plan != SlotAssignmentPlan.NONE || loop.nowNanos() - plannedNanos >= IDLE_NANOS;
  }

  /** Runs {@code work} on the rows' thread; completes on the loop. A failure spoils no rows. */
  <T> CompletableFuture<T> with(Function<RowServer, T> work) {
    return loop.blocking(thread, () -> work.apply(rows));
  }

  /** As {@link RowServer#highestStep}. */
  long highestStep() {
    return rows.highestStep();
  }

  /** As {@link RowServer#temporary}. */
  String temporary(String name) {
    return rows.temporary(name);
  }

  /** Moves all rows to other nodes; completes when they have them. */
  CompletableFuture<Void> leave() {
    leaving = true;
    run(rows::leave);
    return left;
  }

  void close() {
    closed = true;
    left.completeExceptionally(new RejectedExecutionException("parameter store was closed"));
  }

  /** Runs {@code task} after the queued work on rows and files, or if their threads have ended. */
  void whenIdle(Runnable task) {
    loop.blocking(thread, () -> null)
        .thenCompose(idle -> loop.blocking(disk, () -> null))
        .whenComplete((idle, ended) -> task.run());
  }
}
