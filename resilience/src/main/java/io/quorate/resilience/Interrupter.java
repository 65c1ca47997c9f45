package io.quorate.resilience;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Interrupts a thread when its time is up, and is certain to have done so, or never to do so, once
 * {@link #stop} has returned. For one piece of work.
 *
 * <p>An interrupt that came from outside before stays: it was meant for the thread, not for the
 * work. One that comes between this one's and the end of the work cannot be told from it.
 */
final class Interrupter implements Runnable {
  private static final Logger log = LoggerFactory.getLogger(Interrupter.class);

  private static final int WORKING = 0;
  private static final int STOPPED = 1;
  private static final int INTERRUPTING = 2;
  private static final int INTERRUPTED = 3;

  private static final Guard.Action<?> CLOSED = () -> {};
  private static final VarHandle STATE;
  private static final VarHandle ACTION;

  static {
    try {
      MethodHandles.Lookup lookup = MethodHandles.lookup();
      STATE = lookup.findVarHandle(Interrupter.class, "state", int.class);
      ACTION = lookup.findVarHandle(Interrupter.class, "action", Guard.Action.class);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  /**
   * The expired time-outs of the nested guards on one thread.
   *
   * @param wasInterrupted whether the thread had an interrupt from outside before the first
   */
  private record Late(int timeouts, boolean wasInterrupted) {
    Late plus(Late more) {
      return new Late(timeouts + more.timeouts, wasInterrupted);
    }
  }

  /** Threads that were interrupted because their time is up, until their work has ended. */
  private static final Map<Thread, Late> LATE = new ConcurrentHashMap<>();

  /** The time that a call may exceed its limit for actions on cancellation. */
  private static final long LONGEST_WAIT_NANOS = 50_000_000;

  private final Thread worker = Thread.currentThread();
  private final Pipeline p;
  private final Runnable cancel;
  private volatile int state;
  /** The action registered by the work; null if none, {@link #CLOSED} once all of them have run. */
  private volatile Guard.Action<?> action;
  /** True if the actions for the end of the time have been run. */
  private volatile boolean areActionsOver;
  /** The worker, if it waits for these actions; else null. */
  private volatile CompletableFuture<Void> waiting;

  Interrupter(Pipeline p, long nanos) {
    this.p = p;
    cancel = p.scheduleTimeout(nanos, this);
  }

  @Override
  public void run() {
    if (!STATE.compareAndSet(this, WORKING, INTERRUPTING)) {
      return;
    }
    if (p.interrupts) {
      LATE.merge(worker, new Late(1, worker.isInterrupted()), Late::plus);
      worker.interrupt();
    }
    state = INTERRUPTED;
    try {
      while (!ACTION.compareAndSet(this, null, CLOSED)) {
        runContained((Guard.Action<?>) ACTION.getAndSet(this, null), p.name);
      }
    } finally {
      areActionsOver = true;
      CompletableFuture<Void> over = waiting;
      if (over != null) {
        over.complete(null);
      }
    }
  }

  /** Runs what work has asked for on being given up; it may fail, the call goes on. */
  static void runContained(Guard.Action<?> asked, String guard) {
    try {
      asked.run();
    } catch (Exception | Error e) {
      log.warn("cancellation action failed guard={}", guard, e);
    }
  }

  /** Runs {@code asked} as well when the time is up: at once if it is, never after the work. */
  void onTimeout(Guard.Action<?> asked) {
    while (state != STOPPED) {
      Guard.Action<?> before = action;
      if (before == CLOSED) {
        runContained(asked, p.name);
        if (p.interrupts && Thread.currentThread() == worker) {
          worker.interrupt(); // The action may have cleared the interrupt that is to end the work.
        }
        return;
      }
      if (ACTION.compareAndSet(this, before, before == null ? asked : both(before, asked, p.name))) {
        return;
      }
    }
  }

  /** {@code first}, then {@code second}, whatever becomes of the first. */
  static Guard.Action<?> both(Guard.Action<?> first, Guard.Action<?> second, String guard) {
    return () -> {
      runContained(first, guard);
      runContained(second, guard);
    };
  }

  /**
   * The work has ended; whether its time was up. Leaves the interrupt flag as others set it. If an
   * action for the end of the time is still running, waits for it a little: it may use a connection
   * that the caller is about to give back.
   */
  boolean stop() {
    if (tryDisarm()) {
      return false;
    }
    while (state == INTERRUPTING) {
      // For a few instructions of another thread.
      Thread.onSpinWait();
    }
    boolean isInterrupted = false;
    if (p.interrupts) {
      Thread.interrupted();
      Late rest = LATE.merge(worker, new Late(-1, false), Late::plus);
      // The time-out of a guard further out stays in force.
      isInterrupted = rest.timeouts() > 0 || rest.wasInterrupted();
      LATE.computeIfPresent(worker, (thread, late) -> late.timeouts() > 0 ? late : null);
    }
    if (!areActionsOver) {
      isInterrupted |= awaitActions();
    }
    if (isInterrupted) {
      worker.interrupt();
    }
    return true;
  }

  /** Makes sure that no interrupt follows; false if the time is up already. */
  boolean tryDisarm() {
    if (STATE.compareAndSet(this, WORKING, STOPPED)) {
      cancel.run();
    }
    return state == STOPPED;
  }

  boolean isTimeUp() {
    return state >= INTERRUPTING;
  }

  /** Parks the thread; whether it was interrupted meanwhile. */
  private boolean awaitActions() {
    CompletableFuture<Void> over = new CompletableFuture<>();
    waiting = over;
    if (areActionsOver) {
      return false;
    }
    Runnable cancelTimer = p.timer.schedule(LONGEST_WAIT_NANOS, () -> over.complete(null));
    try {
      p.timer.await(over);
      return false;
    } catch (InterruptedException e) {
      return true;
    } finally {
      cancelTimer.run();
      if (!areActionsOver) {
        log.warn("cancellation action still running, the call ends without waiting guard={}", p.name);
      }
    }
  }

  /** Returns whether a guard has interrupted the calling thread because its time is up. */
  static boolean isLate() {
    return !LATE.isEmpty() && LATE.containsKey(Thread.currentThread());
  }

  /** Returns whether the interrupt flag of the calling thread is set. */
  static boolean isInterrupted() {
    return Thread.currentThread().isInterrupted();
  }

  static void interruptCurrentThread() {
    Thread.currentThread().interrupt();
  }

  static Object currentThread() {
    return Thread.currentThread();
  }

  /**
   * Interrupts the thread in {@code worker}, if there is one, which cannot leave meanwhile.
   *
   * @param isLate whether the time of its work is up
   */
  static void interrupt(AtomicReference<Object> worker, Object interrupting, boolean isLate) {
    Object at = worker.get();
    if (at instanceof Thread thread && worker.compareAndSet(at, interrupting)) {
      if (isLate) {
        LATE.merge(thread, new Late(1, false), Late::plus);
      }
      thread.interrupt();
      worker.set(thread);
    }
  }

  /** The calling thread leaves its work, without an interrupt that was meant for the work. */
  static void leave(AtomicReference<Object> worker, Object over) {
    while (!worker.compareAndSet(Thread.currentThread(), over)) {
      Thread.onSpinWait();
    }
    if (!LATE.isEmpty()) {
      LATE.remove(Thread.currentThread());
    }
    Thread.interrupted();
  }
}
