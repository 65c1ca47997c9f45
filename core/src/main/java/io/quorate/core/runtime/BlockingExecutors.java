package io.quorate.core.runtime;

import io.quorate.core.EventLoop;
import io.quorate.core.argument.Text;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Executors by name, each of which runs one task at a time in the order given. All share threads,
 * whose number depends on the tasks that block and not on the number of names. Thread-safe.
 */
final class BlockingExecutors {
  /** Tasks that may wait for one executor; more are refused. */
  static final int MAX_WAITING_TASKS = 65_536;

  private static final Logger log = LoggerFactory.getLogger(BlockingExecutors.class);

  /** Executors that work at the same time although no task blocks. */
  private static final int WIDTH = 32;

  /** Tasks of one executor before another one that waits for a thread has its turn. */
  private static final int TURN_TASKS = 64;

  private static final long DRAIN_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final long INTERRUPT_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final String prefix;
  private final BooleanSupplier closing;
  private final ElasticThreads threads;
  private final Map<String, Lane> byName = new TreeMap<>();
  private volatile boolean closed;

  /**
   * Creates the executors without starting a thread.
   *
   * @param prefix of the threads' names, before the executor's
   * @param closing whether the environment is being closed, so that loops may be gone
   * @param timers schedules the checks for blocked tasks
   */
  BlockingExecutors(String prefix, BooleanSupplier closing, EventLoop timers) {
    this.prefix = prefix;
    this.closing = closing;
    this.threads =
        new ElasticThreads(
            prefix + "blocking-",
            WIDTH,
            Integer.MAX_VALUE,
            timers,
            failure -> log.error("executor failed", failure));
  }

  synchronized Executor get(String name) {
    if (closed) {
      throw new RejectedExecutionException("environment is closed");
    }
    return byName.computeIfAbsent(Text.requireName("executor name", name), Lane::new);
  }

  /**
   * Refuses new tasks and gives the waiting tasks two seconds, then interrupts the running ones.
   */
  void close() {
    List<Lane> all;
    synchronized (this) {
      closed = true;
      all = new ArrayList<>(byName.values());
      byName.clear();
    }
    threads.close();
    if (threads.join(System.nanoTime() + DRAIN_NANOS)) {
      return;
    }
    List<Lane> late = all.stream().filter(lane -> lane.open.get() > 0).toList();
    int dropped = late.stream().mapToInt(Lane::drop).sum();
    threads.interrupt();
    boolean ended = threads.join(System.nanoTime() + INTERRUPT_NANOS);
    log.warn(
        "blocking executors did not drain names={} dropped={} ended={}",
        late.stream().map(lane -> lane.name).limit(10).toList(),
        dropped,
        ended);
  }

  /** The tasks of one name. */
  private final class Lane implements Executor, Runnable {
    private final String name;
    private final String threadName;
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

    /** Tasks that wait or run. A thread works for this lane, or is due to, while there are any. */
    private final AtomicInteger open = new AtomicInteger();

    private Lane(String name) {
      this.name = name;
      this.threadName = prefix + name;
    }

    @Override
    public void execute(Runnable task) {
      if (task == null) {
        throw new NullPointerException("task");
      }
      if (closed) {
        throw new RejectedExecutionException("environment is closed");
      }
      if (open.get() > MAX_WAITING_TASKS) {
        throw new RejectedExecutionException(
            "more than " + MAX_WAITING_TASKS + " tasks are waiting for executor " + name);
      }
      tasks.add(task);
      if (open.getAndIncrement() == 0) {
        threads.execute(this);
      }
    }

    /** Runs tasks until none is left, or until it is the turn of another executor. */
    @Override
    public void run() {
      if (!Thread.currentThread().getName().equals(threadName)) {
        Thread.currentThread().setName(threadName);
      }
      int done = 0;
      do {
        Runnable next = tasks.poll();
        // Tasks that were dropped are still counted.
        if (next != null) {
          perform(next);
        }
        if (open.decrementAndGet() == 0) {
          return;
        }
        done++;
      } while (done < TURN_TASKS || !threads.isBehind());
      threads.execute(this);
    }

    private void perform(Runnable task) {
      try {
        task.run();
      } catch (Throwable e) {
        if (e instanceof RejectedExecutionException && closing.getAsBoolean()) {
          // The task was running when its event loop ended, so no component can get its result.
          log.info("task finished after its event loop had closed name={}", name);
        } else {
          // Catches errors too, so that the tasks behind this one still run.
          log.error("task of blocking executor failed name={}", name, e);
        }
      }
      // An interrupt was meant for the task that is over.
      Thread.interrupted();
    }

    /** Drops the waiting tasks, and returns their number. */
    private int drop() {
      int dropped = 0;
      while (tasks.poll() != null) {
        dropped++;
      }
      return dropped;
    }
  }
}
