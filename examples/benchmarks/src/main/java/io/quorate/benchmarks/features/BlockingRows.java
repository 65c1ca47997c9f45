package io.quorate.benchmarks.features;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.SharedSemaphore;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.stream.IntStream;

/** Measures the blocking forms of calls beside {@code join} on the forms that return a future. */
record BlockingRows(FeatureCluster cluster, Turns turns) {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final String JOIN = "`join`";
  private static final int VIRTUAL_THREADS = 1_000;
  private static final int PERMITS = 4;

  List<FeatureFigure> waits() throws Exception {
    ConsistentStore<String, byte[]> store =
        cluster.open(node -> node.store("waits", Codec.STRING, Codec.BYTES)).getFirst();
    CompletableFuture<Long> done = store.put("key", new byte[100]);
    done.get();
    CompletableFuture<Long> failed = CompletableFuture.failedFuture(new RefusedException("full"));
    Turns.Step awaited = () -> await(store.get("key"));
    Turns.Step joined = () -> store.get("key").join();
    Turns brief = turns.brief();
    return List.of(
        brief
            .compare(brief.calling(_ -> await(done)), brief.calling(_ -> done.join()))
            .nanos("`await` of a finished call", JOIN),
        brief
            .compare(
                brief.calling(_ -> failureOf(() -> await(failed))),
                brief.calling(_ -> failureOf(failed::join)))
            .nanos("`await` of a refused call", JOIN),
        turns
            .compare(turns.repeating(1, awaited), turns.repeating(1, joined))
            .micros("`await` of a get, one thread", JOIN),
        turns
            .compare(
                turns.onVirtualThreads(Collections.nCopies(VIRTUAL_THREADS, awaited)),
                turns.onVirtualThreads(Collections.nCopies(VIRTUAL_THREADS, joined)))
            .micros("the same, 1,000 virtual threads", JOIN));
  }

  private static RuntimeException failureOf(Runnable wait) {
    try {
      wait.run();
    } catch (RefusedException | CompletionException e) {
      return e;
    }
    throw new IllegalStateException("the refused call has returned");
  }

  List<FeatureFigure> locks() throws Exception {
    List<DistributedLock> locks = cluster.open(node -> node.coordination().lock("blocking"));
    return contended(
        "`callWithLock`",
        "`withLock`",
        locks,
        lock -> () -> lock.callWithLock(TIMEOUT, held -> held),
        lock -> () -> lock.withLock(TIMEOUT, CompletableFuture::completedFuture).join());
  }

  List<FeatureFigure> permits() throws Exception {
    List<SharedSemaphore> semaphores =
        cluster.open(node -> node.coordination().semaphore("blocking", PERMITS));
    return contended(
        "`callWithPermits`",
        "`withPermits`",
        semaphores,
        its -> () -> its.callWithPermits(1, TIMEOUT, kept -> kept),
        its -> () -> its.withPermits(1, TIMEOUT, CompletableFuture::completedFuture).join());
  }

  /** Each caller is a thread, and the callers are spread evenly over the nodes. */
  private <T> List<FeatureFigure> contended(
      String feature,
      String reference,
      List<T> nodes,
      Function<T, Turns.Step> ours,
      Function<T, Turns.Step> theirs)
      throws Exception {
    List<FeatureFigure> figures = new ArrayList<>();
    for (int count : List.of(3, 64)) {
      List<T> callers =
          IntStream.range(0, count).mapToObj(i -> nodes.get(i % nodes.size())).toList();
      figures.add(
          turns
              .compare(
                  turns.onThreads(callers.stream().map(ours).toList()),
                  turns.onThreads(callers.stream().map(theirs).toList()))
              .micros(feature + ", " + count + " threads", reference + " and " + JOIN));
    }
    return figures;
  }
}
