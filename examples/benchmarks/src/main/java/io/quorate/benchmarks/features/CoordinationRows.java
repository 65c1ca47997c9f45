package io.quorate.benchmarks.features;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.SharedCounter;
import io.quorate.consensus.store.SharedSemaphore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;

/** Measures contended counters, locks and semaphores. Callers are spread evenly over the nodes. */
record CoordinationRows(FeatureCluster cluster, Path directory, Turns turns) {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final List<Integer> CALLERS = List.of(3, 64);

  /** Creates the blocking operation of one caller of Curator. */
  private interface Recipe extends Function<CuratorFramework, Turns.Step> {}

  List<FeatureFigure> counter() throws Exception {
    List<SharedCounter> counters = cluster.open(node -> node.coordination().counter("orders"));
    return besideCurator(
        "an addition to a counter",
        caller -> counters.get(caller % FeatureCluster.NODES).add(1),
        "DistributedAtomicLong",
        CoordinationRows::increment);
  }

  private static Turns.Step increment(CuratorFramework client) {
    DistributedAtomicLong counter =
        new DistributedAtomicLong(client, "/orders", new RetryNTimes(Integer.MAX_VALUE, 0));
    return () -> {
      if (!counter.increment().succeeded()) {
        throw new IllegalStateException("Curator has not added to the counter");
      }
    };
  }

  List<FeatureFigure> lock() throws Exception {
    List<DistributedLock> locks = cluster.open(node -> node.coordination().lock("invoices"));
    return besideCurator(
        "a holder of a lock",
        caller ->
            locks
                .get(caller % FeatureCluster.NODES)
                .withLock(TIMEOUT, CompletableFuture::completedFuture),
        "InterProcessMutex",
        CoordinationRows::holdOnce);
  }

  private static Turns.Step holdOnce(CuratorFramework client) {
    InterProcessMutex mutex = new InterProcessMutex(client, "/invoices");
    return () -> {
      mutex.acquire();
      mutex.release();
    };
  }

  private List<FeatureFigure> besideCurator(
      String feature, IntFunction<CompletableFuture<?>> ours, String recipeName, Recipe recipe)
      throws Exception {
    List<FeatureFigure> figures = new ArrayList<>();
    try (ZooKeeperEnsemble ensemble =
        new ZooKeeperEnsemble(Files.createTempDirectory(directory, "zookeeper"))) {
      for (int callers : CALLERS) {
        List<Turns.Step> steps =
            IntStream.range(0, callers).mapToObj(ensemble::client).map(recipe).toList();
        Turns.Rounds rounds =
            turns.compare(turns.inFlight(callers, cluster::frames, ours), turns.onThreads(steps));
        String label = feature + ", " + callers + " callers";
        figures.add(rounds.frames(label));
        figures.add(
            rounds.figure(label, "`" + recipeName + "`", "a second", OperationCost::perSecond));
      }
    }
    return figures;
  }

  List<FeatureFigure> semaphore() throws Exception {
    Turns.Contender few = useOnePermit("few", 4);
    List<FeatureFigure> figures = new ArrayList<>();
    figures.add(allocation("a use of a semaphore of 1,024", useOnePermit("many", 1_024), few));
    SharedSemaphore busy = semaphores("busy", 1_024).get(0);
    try (Kept others = busy.acquire(1_000, TIMEOUT).get().orElseThrow()) {
      figures.add(allocation("the same, 1,000 held", useOnePermit("busy", 1_024), few));
    }
    return figures;
  }

  private FeatureFigure allocation(String feature, Turns.Contender many, Turns.Contender few)
      throws Exception {
    return turns
        .compare(many, few)
        .figure(feature, "4 permits", "kB allocated", its -> its.bytes() / 1e3);
  }

  private List<SharedSemaphore> semaphores(String name, int permits) throws Exception {
    return cluster.open(node -> node.coordination().semaphore(name, permits, TIMEOUT));
  }

  private Turns.Contender useOnePermit(String name, int permits) throws Exception {
    List<SharedSemaphore> semaphores = semaphores(name, permits);
    return turns
        .times(0.25)
        .repeating(
            semaphores.size(),
            () -> {
              for (SharedSemaphore each : semaphores) {
                each.withPermits(1, TIMEOUT, CompletableFuture::completedFuture).get();
              }
            });
  }
}
