package io.quorate.examples.firstprograms;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import java.nio.file.Files;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.AtomicInteger;

/** Jobs of three processes share four GPUs, and each job needs two of them. */
final class SharedGpus {
  static final AtomicInteger IN_USE = new AtomicInteger();
  static final AtomicInteger MOST = new AtomicInteger();

  static void train(Coordination shared) {
    var gpus = shared.semaphore("gpus", 4).acquire(2, Duration.ofMinutes(1)).join().orElseThrow();
    MOST.accumulateAndGet(IN_USE.addAndGet(2), Math::max);
    shared.counter("jobs").add(1).join();
    IN_USE.addAndGet(-2);
    gpus.close();
  }

  public static void main(String... args) throws Exception {
    var nodes = Cluster.local(Files.createTempDirectory("nodes"), 3, "a", "b", "c");
    nodes.forEach(node -> node.ready().join());
    var shared = nodes.stream().map(Cluster::coordination).toList();
    List<Thread> jobs = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      Coordination node = shared.get(i % 3);
      jobs.add(new Thread(() -> train(node)));
      jobs.get(i).start();
    }
    for (Thread job : jobs) job.join();
    long done = shared.get(0).counter("jobs").get().join();
    System.out.println(done + " jobs done, at most " + MOST + " GPUs in use");
    nodes.forEach(Cluster::close);
  }
}
