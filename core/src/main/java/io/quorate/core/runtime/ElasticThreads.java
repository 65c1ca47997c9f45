package io.quorate.core.runtime;

import io.quorate.core.EventLoop;
import io.quorate.core.callback.ApplicationLoaderLookup;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Threads for tasks that may block. Tasks begin in the order given, on a fixed number of threads.
 * After a task has blocked for about a millisecond, its thread no longer counts, and another thread
 * takes the tasks behind it. So the number of threads grows with the number of blocked tasks.
 *
 * <p>Tasks that run for long without blocking are overtaken later, since their threads may need the
 * processor. If short tasks still arrive faster than they complete, more threads take them for a
 * while.
 *
 * <p>The first threads are platform threads, since the JVM does not preempt virtual ones. Beyond a
 * limit, threads are virtual and unlimited. A virtual thread ends when it is overtaken or finds no
 * task, so tasks return to platform threads as soon as one is free.
 *
 * <p>No task is refused, even after {@link #close}: callers bound the number of waiting tasks. Idle
 * threads end. Thread-safe.
 */
final class ElasticThreads implements Executor {
  private static final Logger log = LoggerFactory.getLogger(ElasticThreads.class);
  private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  /** Delay until the next attempt after the system has refused a thread. */
  private static final long REFUSED_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Checks after which a task that runs without waiting is overtaken. */
  private static final int OVERTAKE_CHECKS = 5;

  /** Consecutive checks with too little progress after which more threads take tasks. */
  private static final int SLOW_LOOKS = 8;

  /** Tasks that a thread completes between two checks if they are short. */
  private static final int SHORT_TASKS = 16;

  private static final int MAX_WIDTH = 16;
  private static final int MAX_VIRTUAL_WIDTH = 1_024;
  private static final long IDLE_SECONDS = 5;

  private final String threadPrefix;
  private final int minWidth;
  private final int maxPlatformThreads;
  private final EventLoop timers;
  private final Consumer<Throwable> failed;
  private final ClassLoader classes = ApplicationLoaderLookup.loader();
  private final Queue<Runnable> waiting = new ConcurrentLinkedQueue<>();

  /** Threads that take tasks: all but those that are idle or overtaken. */
  private final AtomicInteger taking = new AtomicInteger();

  /** The most threads that take tasks, {@link #minWidth} or more. */
  private volatile int width;

  private final AtomicBoolean looking = new AtomicBoolean();

  /** Guarded by this, as are the fields that follow. */
  private final Set<Worker> workers = new LinkedHashSet<>();

  /** The workers that may take further tasks. Checks cost nothing for the others. */
  private final Set<Worker> watched = new LinkedHashSet<>();

  private final Deque<Worker> idle = new ArrayDeque<>();
  private int platformThreads;
  private long started;
  private boolean starting;
  private boolean refused;
  private volatile boolean closed;

  /** Written only by the current check; there is one at a time. */
  private int slowLooks;

  private int busy;

  /**
   * Creates an executor without threads.
   *
   * @param width threads that take tasks if none blocks
   * @param maxPlatformThreads further threads are virtual
   * @param timers schedules the checks of the threads
   * @param failed receives each exception of a task
   */
  ElasticThreads(
      String threadPrefix,
      int width,
      int maxPlatformThreads,
      EventLoop timers,
      Consumer<Throwable> failed) {
    this.threadPrefix = threadPrefix;
    this.minWidth = width;
    this.width = width;
    this.maxPlatformThreads = maxPlatformThreads;
    this.timers = timers;
    this.failed = failed;
  }

  @Override
  public void execute(Runnable task) {
    add(task);
    attend();
  }

  /** Queues {@code task}, which may wait until the next call of {@link #attend}. */
  void add(Runnable task) {
    waiting.add(Objects.requireNonNull(task, "task"));
  }

  /** Ensures that waiting tasks get a thread, now or at the next check. */
  void attend() {
    if (taking.get() < width) {
      summon();
    } else {
      look(LOOK_NANOS);
    }
  }

  /** Returns whether tasks wait for a thread. */
  boolean isBehind() {
    return !waiting.isEmpty();
  }

  /** The threads, each with the task that it runs. */
  synchronized List<Worker> workers() {
    return List.copyOf(workers);
  }

  /** Lets threads end as soon as they are idle. */
  synchronized void close() {
    closed = true;
    idle.forEach(worker -> worker.wake.release());
    idle.clear();
  }

  /**
   * Waits until all threads but the calling one have ended, at most until {@code endNanos}. An
   * interrupt does not shorten the wait; the caller's interrupt flag is set afterwards.
   */
  boolean join(long endNanos) {
    boolean interrupted = false;
    try {
      for (Worker worker : workers()) {
        while (worker.isOther() && worker.thread.isAlive()) {
          long leftMillis = TimeUnit.NANOSECONDS.toMillis(endNanos - System.nanoTime());
          if (leftMillis <= 0) {
            return false;
          }
          try {
            worker.thread.join(leftMillis);
          } catch (InterruptedException e) {
            interrupted = true;
          }
        }
      }
      return true;
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** Interrupts all threads but the calling one. */
  void interrupt() {
    workers().stream().filter(Worker::isOther).forEach(worker -> worker.thread.interrupt());
  }

  /** Adds a thread that takes tasks, if tasks wait and the width allows it. */
  private void summon() {
    Worker next = enlist();
    // Outside the monitor: the thread often runs at once, and would then wait for the monitor.
    if (next != null) {
      next.wake.release();
    }
  }

  /** Returns the idle worker that the caller must wake; null if there is none. */
  private synchronized Worker enlist() {
    if (waiting.isEmpty()) {
      return null;
    }
    if (!idle.isEmpty()) {
      return idle.peekLast().beginToTake() ? idle.removeLast() : null;
    }
    if (!starting) {
      start();
    }
    return null;
  }

  /** Starts one thread; that thread starts the next if there is work for it. */
  private void start() {
    Worker next = new Worker(threadPrefix + (started + 1), overflows());
    if (!next.beginToTake()) {
      return;
    }
    workers.add(next);
    watched.add(next);
    platformThreads += next.thread.isVirtual() ? 0 : 1;
    starting = true;
    try {
      next.thread.start();
      started++;
      refused = false;
    } catch (OutOfMemoryError e) {
      starting = false;
      remove(next);
      next.endTaking();
      if (!refused) {
        refused = true;
        log.error(
            "operating system refused a thread, tasks are queued threads={}", workers.size(), e);
      }
      look(REFUSED_NANOS);
    }
  }

  private synchronized boolean overflows() {
    return platformThreads >= maxPlatformThreads && idle.isEmpty();
  }

  private synchronized void remove(Worker worker) {
    workers.remove(worker);
    watched.remove(worker);
    platformThreads -= worker.thread.isVirtual() ? 0 : 1;
  }

  private synchronized List<Worker> watched() {
    watched.removeIf(worker -> worker.thread.isVirtual() && !worker.takes.get());
    return List.copyOf(watched);
  }

  /** Schedules a check of the threads after {@code delayNanos}, unless one is due. */
  private void look(long delayNanos) {
    if (!looking.get() && looking.compareAndSet(false, true)) {
      try {
        timers.schedule(delayNanos, this::lookNow);
      } catch (RejectedExecutionException e) {
        // The loops have ended, so no check can run: from now on each task gets a thread.
        width = Integer.MAX_VALUE;
        looking.set(false);
        summon();
      }
    }
  }

  private void lookNow() {
    boolean behind = isBehind();
    int takers = taking.get();
    int maxChecks = OVERTAKE_CHECKS + busy / 4;
    long progress = 0;
    int nowBusy = 0;
    for (Worker worker : watched()) {
      long done = worker.look();
      progress += done;
      if (worker.looksAtTask > 0) {
        boolean runs = worker.thread.getState() == Thread.State.RUNNABLE;
        nowBusy += runs ? 1 : 0;
        if (behind && (!runs || worker.looksAtTask >= maxChecks)) {
          worker.endTaking();
        }
      }
    }
    busy = nowBusy;
    adjustWidth(behind, progress < (long) SHORT_TASKS * takers);
    looking.set(false);
    if (behind) {
      summon();
    }
    if (behind || width > minWidth) {
      look(LOOK_NANOS);
    }
  }

  private void adjustWidth(boolean behind, boolean slow) {
    if (!behind) {
      slowLooks = 0;
      width = Math.max(minWidth, width / 2);
    } else if (!slow) {
      slowLooks = 0;
    } else if (++slowLooks >= SLOW_LOOKS) {
      // Virtual threads are cheap, and the library's own steps may wait behind thousands of tasks.
      width = Math.max(minWidth, Math.min(overflows() ? MAX_VIRTUAL_WIDTH : MAX_WIDTH, 2 * width));
    }
  }

  /** One thread. */
  final class Worker implements Runnable {
    private final Semaphore wake = new Semaphore(0);
    private final Thread thread;

    /** Counted in {@link #taking} while true. */
    private final AtomicBoolean takes = new AtomicBoolean();

    /** Tasks begun, and ended: odd while one runs. Written by this thread alone. */
    private volatile long tasks;

    /** Owned by the checks. */
    private long seenTasks;

    private int looksAtTask;

    private Worker(String name, boolean isVirtual) {
      Thread.Builder kind = isVirtual ? Thread.ofVirtual() : Thread.ofPlatform().daemon();
      // Inherits no thread-locals: they belong to the caller that needed the thread.
      this.thread = kind.name(name).inheritInheritableThreadLocals(false).unstarted(this);
      thread.setContextClassLoader(classes);
    }

    Thread thread() {
      return thread;
    }

    /** Odd while a task runs, and different for each task. */
    long task() {
      return tasks;
    }

    private boolean isOther() {
      return thread != Thread.currentThread();
    }

    private boolean beginToTake() {
      for (int now = taking.get(); now < width; now = taking.get()) {
        if (taking.compareAndSet(now, now + 1)) {
          takes.set(true);
          return true;
        }
      }
      return false;
    }

    private void endTaking() {
      if (takes.compareAndSet(true, false)) {
        taking.decrementAndGet();
      }
    }

    @Override
    public void run() {
      synchronized (ElasticThreads.this) {
        starting = false;
      }
      do {
        work();
      } while (!thread.isVirtual() && (isBehind() && beginToTake() || awaitWork()));
      if (thread.isVirtual()) {
        remove(this);
        if (isBehind()) {
          attend();
        }
      }
    }

    private void work() {
      Runnable task;
      while (takes.get() && (task = waiting.poll()) != null) {
        if (isBehind()) {
          attend();
        }
        perform(task);
      }
      endTaking();
    }

    private void perform(Runnable task) {
      tasks++;
      try {
        task.run();
      } catch (Throwable e) {
        // Catches errors too, so that the tasks behind this one still run.
        failed.accept(e);
      }
      tasks++;
      // The interrupt was meant for the completed task.
      Thread.interrupted();
    }

    /** Waits for work; returns false after some idle seconds. */
    private boolean awaitWork() {
      synchronized (ElasticThreads.this) {
        if (closed) {
          remove(this);
          return false;
        }
        idle.addLast(this);
      }
      boolean woken = false;
      try {
        woken = wake.tryAcquire(IDLE_SECONDS, TimeUnit.SECONDS);
      } catch (InterruptedException e) {
        log.debug("idle thread was interrupted", e);
      }
      synchronized (ElasticThreads.this) {
        if (idle.remove(this) || closed && !takes.get()) {
          remove(this);
          return false;
        }
      }
      if (!woken) {
        // A task arrived while the thread was about to end, and its permit follows.
        wake.acquireUninterruptibly();
      }
      return true;
    }

    /** Returns the number of tasks completed since the last look. */
    private long look() {
      long now = tasks;
      long done = now / 2 - seenTasks / 2;
      looksAtTask = now == seenTasks && (now & 1) == 1 ? looksAtTask + 1 : 0;
      seenTasks = now;
      return done;
    }
  }
}
