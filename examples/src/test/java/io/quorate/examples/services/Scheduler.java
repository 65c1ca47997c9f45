package io.quorate.examples.services;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.*;
import io.quorate.core.codec.Codec;
import java.nio.file.Files;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;

/** Runs each recurring job on one node at a time. If that node dies, another repeats the run. */
final class Scheduler {
  /** The delay of a job after the death of the node that runs it. */
  private static final Duration LOCK_TTL = Duration.ofSeconds(2);

  private final Environment node;
  private final Coordination shared;
  private final ConsistentStore<String, Long> completed; // the number of completed runs of a job

  Scheduler(Environment node, List<NodeId> members) {
    this.node = node;
    shared = Coordination.open(Raft.open(node), members);
    completed = shared.store("completed-runs", Codec.STRING, Codec.LONG);
  }

  /** Schedules a job. Call this on every node. */
  void every(Duration pause, String job, LongConsumer work) {
    new Thread(() -> repeat(pause, job, work), job).start();
  }

  @SuppressWarnings("try") // The lock is held, and not used otherwise.
  private void repeat(Duration pause, String job, LongConsumer work) {
    while (!node.ended().isDone()) {
      try (var turn =
          await(shared.lock(job, LOCK_TTL).acquire(Duration.ofHours(1))).orElseThrow()) {
        await(completed.putIfAbsent(job, 0L));
        var before = await(completed.get(job)).orElseThrow();
        work.accept(before.value() + 1);
        // Has no effect if another node has taken over because this one was suspended.
        await(completed.compareAndSet(job, before.version(), before.value() + 1));
        LockSupport.parkNanos(pause.toNanos());
      } catch (RuntimeException e) {
        System.err.println(job + " is repeated: " + e);
        LockSupport.parkNanos(pause.toNanos());
      }
    }
  }

  public static void main(String... args) throws Exception {
    List<Environment> nodes = Environment.local(Files.createTempDirectory("nodes"), "a", "b", "c");
    List<NodeId> members = nodes.stream().map(Environment::self).toList();
    BlockingQueue<String> runs = new LinkedBlockingQueue<>();
    AtomicBoolean hasDied = new AtomicBoolean();
    for (Environment node : nodes) {
      LongConsumer report =
          run -> {
            runs.add("run " + run);
            if (run == 3 && !hasDied.getAndSet(true)) {
              node.close();
            }
          };
      new Scheduler(node, members).every(Duration.ofMillis(50), "report", report);
    }
    String run;
    do {
      run = runs.take();
      System.out.println(run);
    } while (!run.equals("run 5"));
    nodes.forEach(Environment::close);
  }
}
