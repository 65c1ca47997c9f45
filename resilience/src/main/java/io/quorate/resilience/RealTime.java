package io.quorate.resilience;

import java.lang.invoke.VarHandle;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedTransferQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The clock, timer and seed of a real process: the one place of this module that touches them.
 * Everything else is given them, and defaults to these.
 *
 * <p>All users share one timer. Its thread only hands over: what falls due runs on a few worker
 * threads, and on more of them when these are kept busy, so that a task that blocks delays no other
 * task. All threads are daemons, inherit nothing from the one that happened to need them first (no
 * thread-locals, no access control context), have the class loader of this library as their
 * context, and end when they have been idle for {@value #IDLE_MILLIS} ms: an application that is
 * undeployed leaves none behind.
 */
public final class RealTime {
  private static final Logger log = LoggerFactory.getLogger(RealTime.class);

  private static final long IDLE_MILLIS = 300;
  private static final LongSupplier CLOCK = System::nanoTime;

  private RealTime() {}

  /** The machine's monotonic clock; always the same object. */
  public static LongSupplier clock() {
    return CLOCK;
  }

  /** The timer that the whole process shares; its tasks, and its {@code executor}, may block. */
  public static Timer timer() {
    return SharedTimer.INSTANCE;
  }

  /** A seed that differs from call to call and from process to process. */
  public static long seed() {
    // Each new SplittableRandom is seeded apart from every other one in this process.
    return new SplittableRandom().nextLong();
  }

  /** A random number without a shared write, for choices that change no result. */
  static int quickRandom() {
    return ThreadLocalRandom.current().nextInt();
  }

  /** The context class loader of the calling thread. */
  static ClassLoader contextClasses() {
    return Thread.currentThread().getContextClassLoader();
  }

  /** Runs {@code task} on this thread, with {@code classes} as its context class loader. */
  static void runWith(ClassLoader classes, Runnable task) {
    Thread thread = Thread.currentThread();
    ClassLoader own = thread.getContextClassLoader();
    // The common pool has the system's loader, which sees no classes of an executable jar.
    if (classes == own || classes == null || classes == ClassLoader.getSystemClassLoader()) {
      task.run();
      return;
    }
    thread.setContextClassLoader(classes);
    try {
      task.run();
    } finally {
      thread.setContextClassLoader(own);
    }
  }

  private static final class SharedTimer implements Timer {
    static final SharedTimer INSTANCE = new SharedTimer();

    private final TimerThread timer = new TimerThread();
    private final Workers workers = new Workers(timer);

    @Override
    public Runnable schedule(long delayNanos, Runnable task) {
      Due due = new Due(task, workers);
      TimerQueue.Ticket ticket = timer.schedule(delayNanos, due);
      return () -> {
        due.cancelled = true;
        // A cancelled time-out must not be kept until it would have been due.
        if (!due.handedOver) {
          timer.queue.remove(ticket);
        }
      };
    }

    @Override
    public void sleep(long nanos) throws InterruptedException {
      TimeUnit.NANOSECONDS.sleep(nanos);
    }

    @Override
    public Executor executor() {
      return workers;
    }
  }

  /** Runs quick tasks when they are due, on a thread that exists only while there are tasks. */
  private static final class TimerThread {
    private static final long IDLE_NANOS = TimeUnit.MILLISECONDS.toNanos(IDLE_MILLIS);

    /** The longest sleep while tasks arrive. Waking the thread costs more than a quick call. */
    private static final long BUSY_NANOS = 2_000_000;

    final TimerQueue queue = new TimerQueue();

    /** Holds null while no thread serves the queue. */
    private final AtomicReference<Thread> runner = new AtomicReference<>();

    /** The thread checks the queue by this time, so only an earlier task must wake it. */
    private volatile long wakeNanos;

    TimerQueue.Ticket schedule(long delayNanos, Runnable task) {
      TimerQueue.Ticket ticket = queue.add(System.nanoTime(), delayNanos, task);
      Thread running = runner.get();
      if (running == null) {
        start();
      } else if (ticket.dueNanos() - wakeNanos < 0) {
        LockSupport.unpark(running);
      }
      return ticket;
    }

    private void start() {
      Thread fresh = thread(this::serve, "quorate-resilience-timer");
      if (runner.compareAndSet(null, fresh)) {
        try {
          fresh.start();
        } catch (OutOfMemoryError noThread) {
          runner.set(null);
          throw noThread;
        }
      }
    }

    private void serve() {
      do {
        try {
          serveUntilIdle();
        } catch (OutOfMemoryError passing) {
          // All time-outs of the process depend on this thread, and a log line needs memory too.
          LockSupport.parkNanos(BUSY_NANOS);
        }
        runner.set(null);
        // Either this thread sees a new task, or its caller sees that no thread runs.
        VarHandle.fullFence();
      } while (!queue.isEmpty() && runner.compareAndSet(null, Thread.currentThread()));
    }

    private void serveUntilIdle() {
      long added = queue.added();
      long usedNanos = System.nanoTime();
      while (true) {
        long nowNanos = System.nanoTime();
        Runnable due = queue.pollDue(nowNanos);
        if (due != null) {
          runContained(due);
        } else if (added != queue.added()) {
          added = queue.added();
          usedNanos = nowNanos;
          sleep(nowNanos, BUSY_NANOS);
        } else if (!queue.isEmpty()) {
          usedNanos = nowNanos;
          sleep(nowNanos, IDLE_NANOS);
        } else if (nowNanos - usedNanos < IDLE_NANOS) {
          sleep(nowNanos, IDLE_NANOS - (nowNanos - usedNanos));
        } else {
          return;
        }
      }
    }

    private void sleep(long nowNanos, long maxNanos) {
      long nanos = queue.delayNanos(nowNanos, maxNanos);
      wakeNanos = nowNanos + nanos;
      // Either this thread sees an earlier task, or its caller sees the new time.
      VarHandle.fullFence();
      // A pending interrupt would end every sleep at once.
      Thread.interrupted();
      LockSupport.parkNanos(this, queue.delayNanos(nowNanos, nanos));
    }
  }

  /** A task of the timer: runs once to be handed over, and once more on a worker. */
  private static final class Due implements Runnable {
    private final Runnable task;
    private final Workers workers;
    volatile boolean handedOver;
    volatile boolean cancelled;

    Due(Runnable task, Workers workers) {
      this.task = task;
      this.workers = workers;
    }

    @Override
    public void run() {
      if (!handedOver) {
        handedOver = true;
        workers.execute(this);
      } else if (!cancelled) {
        task.run();
      }
    }
  }

  /**
   * A few threads, and more while they make no progress: tasks that block cost threads, not time.
   * What waits is bounded by the calls and timers that it belongs to.
   */
  private static final class Workers implements Executor {
    private static final int FEW = Math.max(2, Runtime.getRuntime().availableProcessors());
    private static final int MOST = 10_000;
    private static final long LOOK_NANOS = 2_000_000;

    private final TimerThread timer;
    private final ThreadPoolExecutor pool =
        new ThreadPoolExecutor(
            FEW,
            MOST,
            IDLE_MILLIS,
            TimeUnit.MILLISECONDS,
            new LinkedTransferQueue<>(),
            task -> thread(task, "quorate-resilience-worker"));
    private final AtomicBoolean looking = new AtomicBoolean();

    Workers(TimerThread timer) {
      this.timer = timer;
      pool.allowCoreThreadTimeOut(true);
    }

    @Override
    public void execute(Runnable task) {
      pool.execute(() -> runContained(task));
      lookAfter(null);
    }

    /** Looks again in a moment whether {@code first} still waits, unless nothing waits at all. */
    private void lookAfter(Runnable first) {
      if (!pool.getQueue().isEmpty() && looking.compareAndSet(false, true)) {
        timer.schedule(LOOK_NANOS, () -> look(first));
      }
    }

    private void look(Runnable before) {
      Runnable first = pool.getQueue().peek();
      int size = pool.getCorePoolSize();
      if (first == null) {
        pool.setCorePoolSize(FEW);
      } else if (first == before && size < MOST) {
        pool.setCorePoolSize(Math.min(MOST, size + size / 2));
      }
      looking.set(false);
      lookAfter(first);
    }
  }

  private static void runContained(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException | Error e) {
      // The thread serves everybody: one task's failure must not reach the others.
      log.error("timer task failed", e);
    }
  }

  /** A daemon that takes over nothing from the calling thread. */
  private static Thread thread(Runnable task, String name) {
    ThreadGroup group = Thread.currentThread().getThreadGroup();
    while (group.getParent() != null) {
      group = group.getParent();
    }
    Thread thread = new Thread(group, task, name, 0, false);
    thread.setDaemon(true);
    thread.setPriority(Thread.NORM_PRIORITY);
    // In an executable jar, only the loader of this class sees those of the application.
    thread.setContextClassLoader(RealTime.class.getClassLoader());
    return thread;
  }
}
