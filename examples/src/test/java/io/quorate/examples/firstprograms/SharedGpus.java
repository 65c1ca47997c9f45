package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import java.nio.file.Files;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.AtomicInteger;

/** Jobs of three processes share four GPUs, and each job needs two of them. */
final class SharedGpus {
  static final Duration WAIT = Duration.ofMinutes(1);
  static final AtomicInteger IN_USE = new AtomicInteger();
  static final AtomicInteger MOST = new AtomicInteger();

  static void train(Coordination shared) {
    MOST.accumulateAndGet(IN_USE.addAndGet(2), Math::max);
    await(shared.counter("jobs").add(1));
    IN_USE.addAndGet(-2);
  }

  public static void main(String... args) throws Exception {
    var nodes = Cluster.local(Files.createTempDirectory("nodes"), 3, "a", "b", "c");
    nodes.forEach(node -> await(node.ready()));
    var shared = nodes.stream().map(Cluster::coordination).toList();
    List<Thread> jobs = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      Coordination node = shared.get(i % 3);
      var gpus = node.semaphore("gpus", 4);
      jobs.add(Thread.startVirtualThread(() -> gpus.runWithPermits(2, WAIT, _ -> train(node))));
    }
    for (Thread job : jobs) job.join();
    long done = await(shared.get(0).counter("jobs").get());
    System.out.println(done + " jobs done, at most " + MOST + " GPUs in use");
    nodes.forEach(Cluster::close);
  }
}
