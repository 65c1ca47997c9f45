package io.quorate.core.lifecycle;

import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * The operations of one component, from the call to the result. The table bounds their size, hands
 * them to an event loop in order, finds the late ones, and fails all of them when it closes. Owned
 * by the loop, unless stated otherwise.
 *
 * <p>The operations are linked to each other, so that adding and removing one costs O(1).
 */
public final class InFlightTable<O extends InFlightTable.Operation> {
  /** The least time between two searches for late operations, since a search visits all. */
  private static final long MIN_CHECK_NANOS = 10_000_000;

  /** The longest time for which a timer may outlive the operations. */
  private static final long MAX_CHECK_NANOS = 1_000_000_000;

  /** An entry of one table. */
  public abstract static class Operation {
    private static final AtomicIntegerFieldUpdater<Operation> DONE =
        AtomicIntegerFieldUpdater.newUpdater(Operation.class, "done");

    private volatile int done;

    /** Neighbours in the table; before that, {@code older} links the submitted operations. */
    private Operation older;

    private Operation newer;
    private boolean listed;
    private boolean timed;
    private long deadlineNanos;

    /** The sum that includes {@link #size}; null if the operation is not counted. */
    private AtomicLong total;

    private long size;

    /** Creates an operation without a deadline. */
    protected Operation() {}

    /** Returns whether a failure at this moment is indeterminate, and not a refusal. */
    protected abstract boolean mayHaveTakenEffect();

    /** Gives {@code failure} to the caller, unless the operation has ended. */
    protected abstract void fail(OperationException failure);

    /** Called at the deadline: returns how much longer the operation keeps its place, or 0. */
    protected long extensionNanos() {
      return 0;
    }

    /** Fails as refused or as indeterminate; {@code cause} may be null. */
    public final void abort(String reason, Throwable cause) {
      fail(
          mayHaveTakenEffect()
              ? new IndeterminateException(reason, cause)
              : new RefusedException(reason, cause));
    }

    /** Sets the deadline: before the table has the operation, or while the operation begins. */
    public final void expireAt(long nanos) {
      deadlineNanos = nanos;
      timed = true;
    }

    /** Keeps the operation after its deadline, since another component ends it in time. */
    public final void expireNever() {
      timed = false;
    }

    /** The deadline that was set last. */
    public final long deadlineNanos() {
      return deadlineNanos;
    }

    /**
     * Any thread: ends the operation, and returns whether this was the first call. The table drops
     * the operation later; on the loop, prefer {@link InFlightTable#remove}.
     */
    public final boolean end() {
      if (!DONE.compareAndSet(this, 0, 1)) {
        return false;
      }
      if (total != null) {
        total.addAndGet(-size);
      }
      return true;
    }

    /** Any thread: returns whether the operation has ended. */
    public final boolean isDone() {
      return done == 1;
    }

    private boolean isDue(long nowNanos) {
      return timed && nowNanos - deadlineNanos >= 0;
    }
  }

  private record End(String reason, Throwable cause) {}

  private final EventLoop loop;
  private final Consumer<List<O>> begin;
  private final Runnable closeOwner;

  /** The operation that was submitted last. A thread that finds none wakes the loop. */
  private final AtomicReference<Operation> submitted = new AtomicReference<>();

  private final AtomicLong size = new AtomicLong();

  /** Null while the table is open. */
  private volatile End closed;

  private Operation oldest;
  private Operation newest;

  /** If true, no deadline in the table is before {@link #dueNanos}; otherwise there is none. */
  private boolean timed;

  private long dueNanos;

  /** Both are null if the owner calls {@link #takeLate}. */
  private LongSupplier clock;

  private Consumer<O> late;

  /** The next search for late operations, at {@link #timerNanos}; null if none is scheduled. */
  private EventLoop.Timer timer;

  private long timerNanos;

  /**
   * Creates an empty table.
   *
   * @param begin receives submitted operations on the loop, oldest first
   * @param closeOwner must call {@link #close}; runs on the submitting thread if the loop has ended
   */
  public InFlightTable(EventLoop loop, Consumer<List<O>> begin, Runnable closeOwner) {
    this.loop = loop;
    this.begin = begin;
    this.closeOwner = closeOwner;
  }

  /** Creates an empty table for an owner that uses {@link #add}, and never {@link #submit}. */
  public InFlightTable(EventLoop loop) {
    this(loop, arrived -> {}, () -> {});
  }

  /**
   * Before the first operation: passes late operations to {@code late}, which must end them, at
   * most 10 ms after their deadlines.
   *
   * @param clock returns monotonic nanoseconds
   */
  public InFlightTable<O> expiring(LongSupplier clock, Consumer<O> late) {
    this.clock = clock;
    this.late = late;
    return this;
  }

  /**
   * Any thread: counts {@code itsSize} until {@code operation} ends. Returns false, and counts
   * nothing, if the sum would exceed {@code maxSize}.
   */
  public boolean admit(O operation, long itsSize, long maxSize) {
    if (size.addAndGet(itsSize) > maxSize) {
      size.addAndGet(-itsSize);
      return false;
    }
    Operation entry = operation;
    entry.size = itsSize;
    entry.total = size;
    return true;
  }

  /** Any thread: the sum of the sizes of admitted operations. */
  public long size() {
    return size.get();
  }

  /** Any thread: hands {@code operation} to the loop, or refuses it if the table is closed. */
  public void submit(O operation) {
    if (refuses(operation)) {
      return;
    }
    Operation entry = operation;
    Operation before;
    do {
      before = submitted.get();
      entry.older = before;
    } while (!submitted.compareAndSet(before, entry));
    if (before == null) {
      execute(this::drain);
    }
  }

  /** Any thread: runs {@code task} on the loop, or closes the owner if the loop has ended. */
  public void execute(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      synchronized (this) {
        if (closed == null) {
          closeOwner.run();
        }
        drain();
      }
    }
  }

  /** Begins the submitted operations now. */
  public void drain() {
    if (submitted.get() == null && closed == null) {
      return;
    }
    Operation newest = submitted.getAndSet(null);
    int count = 0;
    for (Operation next = newest; next != null; next = next.older) {
      count++;
    }
    List<O> arrived = new ArrayList<>(count);
    for (Operation next = newest; next != null; next = next.older) {
      arrived.add(cast(next));
    }
    Collections.reverse(arrived);
    arrived.forEach(this::link);
    End end = closed;
    if (end != null) {
      failAll(end.reason, end.cause);
    } else if (!arrived.isEmpty()) {
      begin.accept(arrived);
      arrived.forEach(this::noteDeadline);
      scheduleCheck();
    }
  }

  /**
   * Makes {@code operation} the newest one, whether the table has it or not. Returns false if the
   * table is closed, and has refused the operation.
   */
  public boolean add(O operation) {
    unlink(operation);
    if (refuses(operation)) {
      return false;
    }
    // Drops the operations that have ended on other threads.
    oldest();
    link(operation);
    noteDeadline(operation);
    scheduleCheck();
    return true;
  }

  /** Ends {@code operation}; returns false if it had ended before. */
  public boolean remove(O operation) {
    unlink(operation);
    return operation.end();
  }

  /** The oldest operation that has begun and not ended; null if there is none. */
  public O oldest() {
    while (oldest != null && oldest.isDone()) {
      unlink(oldest);
    }
    return cast(oldest);
  }

  /** Returns whether all operations have ended, including those that were only submitted. */
  public boolean isEmpty() {
    return oldest() == null && submitted.get() == null;
  }

  /** A copy of the operations that have begun and not ended, oldest first. */
  public List<O> all() {
    List<O> all = new ArrayList<>();
    Operation next = oldest;
    while (next != null) {
      Operation entry = next;
      next = entry.newer;
      if (entry.isDone()) {
        unlink(entry);
      } else {
        all.add(cast(entry));
      }
    }
    return all;
  }

  /** Removes the operations whose deadline has come, for the caller to end. O(1) if none is due. */
  public List<O> takeLate(long nowNanos) {
    if (oldest() == null || !timed || nowNanos - dueNanos < 0) {
      timed &= oldest != null;
      return List.of();
    }
    timed = false;
    List<O> found = new ArrayList<>();
    for (O operation : all()) {
      Operation entry = operation;
      if (entry.isDue(nowNanos)) {
        entry.deadlineNanos = nowNanos + entry.extensionNanos();
      }
      if (entry.isDue(nowNanos)) {
        unlink(entry);
        found.add(operation);
      } else {
        noteDeadline(entry);
      }
    }
    return found;
  }

  /** Fails the operations that have begun; later ones are not affected. */
  public void failAll(String reason, Throwable cause) {
    // An exception takes more memory than an operation, so all operations share two.
    OperationException unknown = new IndeterminateException(reason, cause);
    OperationException refused = new RefusedException(reason, cause);
    for (Operation entry : all()) {
      unlink(entry);
      if (!entry.isDone()) {
        entry.fail(entry.mayHaveTakenEffect() ? unknown : refused);
      }
    }
  }

  /** Fails all operations, and refuses later ones; {@code cause} may be null. */
  public void close(String reason, Throwable cause) {
    closed = new End(reason, cause);
    if (timer != null) {
      timer.cancel();
    }
    drain();
  }

  /** Any thread: returns whether {@link #close} was called. */
  public boolean isClosed() {
    return closed != null;
  }

  private boolean refuses(Operation entry) {
    End end = closed;
    if (end != null) {
      entry.abort(end.reason, end.cause);
    }
    return end != null;
  }

  private void noteDeadline(Operation entry) {
    if (entry.timed && entry.listed && (!timed || entry.deadlineNanos - dueNanos < 0)) {
      timed = true;
      dueNanos = entry.deadlineNanos;
    }
  }

  private void scheduleCheck() {
    if (clock == null || !timed || closed != null) {
      return;
    }
    long nowNanos = clock.getAsLong();
    long delayNanos = Math.min(MAX_CHECK_NANOS, Math.max(MIN_CHECK_NANOS, dueNanos - nowNanos));
    if (timer != null) {
      if (timerNanos - nowNanos <= delayNanos) {
        return;
      }
      timer.cancel();
    }
    timerNanos = nowNanos + delayNanos;
    try {
      timer = loop.schedule(delayNanos, this::check);
    } catch (RejectedExecutionException e) {
      // The loop runs its last tasks.
      closeOwner.run();
    }
  }

  private void check() {
    timer = null;
    for (O operation : takeLate(clock.getAsLong())) {
      if (!operation.isDone()) {
        late.accept(operation);
      }
    }
    scheduleCheck();
  }

  private void link(Operation entry) {
    entry.listed = true;
    entry.older = newest;
    if (newest == null) {
      oldest = entry;
    } else {
      newest.newer = entry;
    }
    newest = entry;
  }

  private void unlink(Operation entry) {
    if (!entry.listed) {
      return;
    }
    if (entry.older == null) {
      oldest = entry.newer;
    } else {
      entry.older.newer = entry.newer;
    }
    if (entry.newer == null) {
      newest = entry.older;
    } else {
      entry.newer.older = entry.older;
    }
    entry.listed = false;
    entry.older = null;
    entry.newer = null;
  }

  @SuppressWarnings("unchecked") // Only operations of type O are linked.
  private O cast(Operation entry) {
    return (O) entry;
  }
}
