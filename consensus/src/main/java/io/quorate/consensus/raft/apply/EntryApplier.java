package io.quorate.consensus.raft.apply;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.raft.core.SnapshotMark;
import io.quorate.core.IndeterminateException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.CorruptionException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Applies committed entries and serves readers, one after the other and concurrently with
 * consensus. Users' state machines run outside all event loops. Those of this library run on an
 * event loop, in time slices that leave room for other tasks. While another thread restores a
 * snapshot or reads the state, all other work waits in order.
 *
 * <p>A failure that stops the applier is reported once; all later work is refused. {@link
 * StateMachineInvoker} defines these failures.
 */
public final class EntryApplier<C, R> {
  private static final long SLICE_NANOS = 1_000_000;
  private static final int ENTRIES_PER_LOOK = 32;
  private static final int ENTRIES_PER_SLICE = 4_096;

  /** Announcing fewer entries to the state machine would gain nothing. */
  private static final int FEW_ENTRIES = 4;

  /** A frozen state and its position in the log. */
  public record Capture(long index, long timeMillis, byte[] sessions, Frozen frozen) {}

  /** A query of the state. */
  public interface Query {
    /** Runs while the state does not change. */
    void serve();

    void refuse(RaftStoppedException why);
  }

  /** The progress of a piece of work. */
  private enum Progress {
    ENDED,
    GOES_ON,
    /** Another thread uses the state until {@link #resume}. */
    PAUSED
  }

  /** A piece of work with the state. */
  private interface Work {
    /** Continues until the work has ended, or shortly after {@code endNanos}. */
    Progress run(long endNanos);

    void refuse(RaftStoppedException why);
  }

  private final Executor executor;

  /** Whether any thread may read the state; false if reading may block. */
  private final boolean readAnywhere;

  private final LongSupplier clock;
  private final StateMachineInvoker<C, R> invoker;
  private final Consumer<RaftStoppedException> onFailure;
  private final StateGate gate = new StateGate();
  private final Queue<Work> waiting = new ConcurrentLinkedQueue<>();

  /** True if a turn is running or scheduled; there is only one at a time. */
  private final AtomicBoolean awake = new AtomicBoolean();

  /** Work that has begun and not ended; owned by the turn. */
  private Work current;

  /** Queries by the index that they wait for; owned by the turn. */
  private final TreeMap<Long, List<Query>> queries = new TreeMap<>();

  private volatile boolean paused;
  private volatile RaftStoppedException failure;
  private volatile long appliedIndex;
  private volatile long nextDeadlineMillis = Long.MAX_VALUE;
  private volatile long stateBytes;

  /** The index at which a batch is interrupted for queries; see {@link #readAt}. */
  private volatile long exactIndex;

  /**
   * Creates an applier that is paused until {@link #resume}, after the stored state is restored.
   */
  public EntryApplier(
      Executor executor,
      boolean readAnywhere,
      LongSupplier clock,
      StateMachineInvoker<C, R> invoker,
      Consumer<RaftStoppedException> onFailure) {
    this.executor = executor;
    this.readAnywhere = readAnywhere;
    this.clock = clock;
    this.invoker = invoker;
    this.onFailure = onFailure;
    this.paused = gate.tryEnter();
  }

  public SessionOwners sessionOwners() {
    return invoker.sessionOwners();
  }

  public AnswerGate answers() {
    return invoker.answers();
  }

  /** Passes the outcome of a comparison to the {@link AnswerGate}, after all earlier work. */
  public void review(int generation, long agreedIndex) {
    measure(() -> invoker.answers().review(generation, agreedIndex));
  }

  public long appliedIndex() {
    return appliedIndex;
  }

  /** The reason why no more entries are applied; null while the applier runs. */
  public RaftStoppedException failure() {
    return failure;
  }

  /** The log time of the state machine's next timer; {@code Long.MAX_VALUE} if there is none. */
  public long nextDeadlineMillis() {
    return nextDeadlineMillis;
  }

  /** The memory used by the state, as far as known. */
  public long stateBytes() {
    return stateBytes;
  }

  /**
   * Applies {@code entries}. {@code completions} has null for entries without a local caller, and
   * is empty if there is no caller at all.
   */
  public void apply(
      long firstIndex, List<RaftEntry> entries, List<ProposalCallback<R>> completions) {
    run(new Batch(firstIndex, entries, completions));
  }

  /** Serves {@code query} once all entries up to {@code index} are applied. */
  public void read(long index, Query query) {
    run(
        new Work() {
          @Override
          public Progress run(long endNanos) {
            if (index <= appliedIndex) {
              query.serve();
            } else {
              queries.computeIfAbsent(index, at -> new ArrayList<>()).add(query);
            }
            return Progress.ENDED;
          }

          @Override
          public void refuse(RaftStoppedException why) {
            query.refuse(why);
          }
        });
  }

  /**
   * As {@link #read}, but before any later entry is applied, unless that has happened already or a
   * later call names another index.
   */
  public void readAt(long index, Query query) {
    exactIndex = index;
    read(index, query);
  }

  /** Serves {@code reader} on the calling thread, unless the state is in use. */
  public boolean tryServe(PendingQuery<?, ?> reader) {
    if (!readAnywhere || reader.isAsync() || !gate.tryRead()) {
      return false;
    }
    Runnable answer;
    try {
      answer = invoker.answers().isOpen(reader.need()) ? reader.evaluate() : null;
    } finally {
      if (gate.endRead()) {
        execute();
      }
    }
    if (answer == null) {
      return false;
    }
    answer.run();
    return true;
  }

  /** Captures the state after all work submitted before. */
  public void capture(Consumer<Capture> taker, Consumer<Throwable> notTaken) {
    run(
        new Work() {
          @Override
          public Progress run(long endNanos) {
            Capture capture;
            try {
              ByteWriter table = new ByteWriter();
              Frozen frozen = invoker.freeze(appliedIndex, table);
              capture =
                  new Capture(appliedIndex, invoker.timeMillis(), table.toByteArray(), frozen);
            } catch (Throwable e) {
              // The state is unchanged: there is no snapshot, and the log continues to grow.
              notTaken.accept(e);
              return Progress.ENDED;
            }
            taker.accept(capture);
            return Progress.ENDED;
          }

          @Override
          public void refuse(RaftStoppedException why) {
            notTaken.accept(why);
          }
        });
  }

  /** Updates {@link #stateBytes} after all work submitted before, then calls {@code then}. */
  public void measure(Runnable then) {
    run(
        new Work() {
          @Override
          public Progress run(long endNanos) {
            stateBytes = invoker.stateBytes();
            then.run();
            return Progress.ENDED;
          }

          @Override
          public void refuse(RaftStoppedException why) {
            // The state of a stopped applier does not change.
          }
        });
  }

  /** Suspends all work until {@link #resume}, then calls {@code then}. */
  public void pause(Runnable then) {
    run(
        new Work() {
          @Override
          public Progress run(long endNanos) {
            paused = true;
            then.run();
            return Progress.PAUSED;
          }

          @Override
          public void refuse(RaftStoppedException why) {
            // A stopped applier restores no state.
          }
        });
  }

  /** Replaces the state. Called while paused, on a thread that may block. */
  public void restore(SnapshotMark mark, byte[] table, InputStream state) {
    try {
      invoker.restore(
          state, new ByteReader(table), new Applied(mark.index(), mark.term(), mark.timeMillis()));
      appliedIndex = mark.index();
      noteState();
    } catch (Throwable e) {
      stop("the snapshot at index " + mark.index() + " cannot be restored", e);
    }
  }

  /** Continues with the waiting work. */
  public void resume() {
    run(
        new Work() {
          @Override
          public Progress run(long endNanos) {
            serveQueries();
            return Progress.ENDED;
          }

          @Override
          public void refuse(RaftStoppedException why) {
            // This work has no caller.
          }
        });
    if (failure == null) {
      gate.leave();
    }
    paused = false;
    wake();
  }

  /** Stops the applier after the work in progress, since a file of the state is damaged. */
  public void damaged(CorruptionException damage) {
    run(
        new Work() {
          @Override
          public Progress run(long endNanos) {
            stop("a file of the state is damaged", damage);
            return Progress.ENDED;
          }

          @Override
          public void refuse(RaftStoppedException why) {
            // The first failure has been reported.
          }
        });
  }

  /** Runs {@code work} after all work submitted before; the result is false if it has stopped. */
  public CompletableFuture<Boolean> maintain(Supplier<CompletableFuture<Boolean>> work) {
    CompletableFuture<Boolean> runs = new CompletableFuture<>();
    CompletableFuture<Boolean> result = runs.thenCompose(running -> running ? work.get() : runs);
    run(
        new Work() {
          @Override
          public Progress run(long endNanos) {
            runs.complete(true);
            return Progress.ENDED;
          }

          @Override
          public void refuse(RaftStoppedException why) {
            runs.complete(false);
          }
        });
    return result;
  }

  /** Stops the applier, and refuses all waiting work. */
  public void close(RaftStoppedException why) {
    if (failure == null) {
      failure = why;
    }
    wake();
  }

  private void run(Work work) {
    waiting.add(work);
    wake();
  }

  private void wake() {
    if (!awake.get() && awake.compareAndSet(false, true)) {
      execute();
    }
  }

  private void execute() {
    try {
      executor.execute(this::turn);
    } catch (RejectedExecutionException e) {
      // The loop has ended with its environment: the calling thread ends the waiting work.
      close(new RaftStoppedException("the environment is closed", e));
      refuseAll();
      awake.set(false);
    }
  }

  /** Runs waiting work for a limited time, so that other tasks on the same thread can run. */
  private void turn() {
    long endNanos = clock.getAsLong() + SLICE_NANOS;
    while (failure == null && !paused && (current != null || !waiting.isEmpty())) {
      if (!gate.tryEnter()) {
        // The reader that uses the state resumes this turn when it is done.
        return;
      }
      Work work = current != null ? current : waiting.poll();
      Progress progress = run(work, endNanos);
      current = progress == Progress.GOES_ON ? work : null;
      if (progress != Progress.PAUSED && failure == null) {
        gate.leave();
      }
      if (progress == Progress.PAUSED) {
        break;
      }
      if (clock.getAsLong() - endNanos >= 0 || progress == Progress.GOES_ON) {
        execute();
        return;
      }
    }
    if (failure != null) {
      refuseAll();
    }
    awake.set(false);
    if (!waiting.isEmpty() && (!paused || failure != null)) {
      wake();
    }
  }

  private Progress run(Work work, long endNanos) {
    try {
      return work.run(endNanos);
    } catch (Throwable e) {
      stop("index " + (appliedIndex + 1) + " cannot be applied", e);
      return Progress.GOES_ON;
    }
  }

  private void stop(String what, Throwable cause) {
    Throwable reason = cause instanceof StateMachineInvoker.Accident ? cause.getCause() : cause;
    RaftStoppedException stopped =
        new RaftStoppedException(
            invoker.group()
                + ": this node has stopped applying entries: "
                + what
                + ": "
                + reason
                + "; it keeps its log and its vote. "
                + (reason instanceof CorruptionException
                    ? "Restart the node with RaftOptions.withRepair to fetch the state again"
                    : "Restart the node to apply again from its last snapshot"),
            reason);
    failure = stopped;
    onFailure.accept(stopped);
  }

  private synchronized void refuseAll() {
    RaftStoppedException why = failure;
    if (current != null) {
      current.refuse(why);
      current = null;
    }
    for (Work next = waiting.poll(); next != null; next = waiting.poll()) {
      next.refuse(why);
    }
    queries.values().forEach(all -> all.forEach(query -> query.refuse(why)));
    queries.clear();
    invoker.answers().refuseAll(why.getMessage());
  }

  private void serveQueries() {
    while (!queries.isEmpty() && queries.firstKey() <= appliedIndex) {
      Map.Entry<Long, List<Query>> next = queries.pollFirstEntry();
      next.getValue().forEach(Query::serve);
    }
  }

  private void noteState() {
    OptionalLong next = invoker.nextDeadlineMillis();
    nextDeadlineMillis = next.orElse(Long.MAX_VALUE);
    stateBytes = invoker.stateBytes();
  }

  /** Entries that were committed together. */
  private final class Batch implements Work {
    private final long firstIndex;
    private final List<RaftEntry> entries;
    private final List<ProposalCallback<R>> completions;
    private int next;

    Batch(long firstIndex, List<RaftEntry> entries, List<ProposalCallback<R>> completions) {
      this.firstIndex = firstIndex;
      this.entries = entries;
      this.completions = completions;
    }

    @Override
    public Progress run(long endNanos) {
      // A replica that has diverged restores a snapshot that may cover entries in its queue.
      for (; next < entries.size() && firstIndex + next <= appliedIndex; next++) {
        if (completion(next) != null) {
          completion(next).failed(new IndeterminateException("a snapshot has replaced the state"));
        }
      }
      int from = next;
      if (from < entries.size() && firstIndex + from != appliedIndex + 1) {
        throw new IllegalStateException("entry " + (firstIndex + from) + " after " + appliedIndex);
      }
      while (next < entries.size()) {
        if ((next - from) % ENTRIES_PER_LOOK == 0 && entries.size() - next >= FEW_ENTRIES) {
          invoker.expect(entries.subList(next, Math.min(entries.size(), next + ENTRIES_PER_LOOK)));
        }
        invoker.apply(firstIndex + next, entries.get(next), completion(next));
        next++;
        appliedIndex = firstIndex + next - 1;
        if (firstIndex + next - 1 == exactIndex) {
          serveQueries();
        }
        int done = next - from;
        if (done % ENTRIES_PER_LOOK == 0
            && (done >= ENTRIES_PER_SLICE || clock.getAsLong() - endNanos >= 0)) {
          break;
        }
      }
      invoker.release();
      noteState();
      serveQueries();
      return next == entries.size() ? Progress.ENDED : Progress.GOES_ON;
    }

    @Override
    public void refuse(RaftStoppedException why) {
      for (; next < entries.size(); next++) {
        ProposalCallback<R> completion = completion(next);
        if (completion != null) {
          completion.failed(new IndeterminateException(why.getMessage(), why));
        }
      }
    }

    private ProposalCallback<R> completion(int i) {
      return completions.isEmpty() ? null : completions.get(i);
    }
  }
}
