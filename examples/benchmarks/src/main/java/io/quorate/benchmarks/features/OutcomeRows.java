package io.quorate.benchmarks.features;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import io.quorate.models.ModelRegistry;
import io.quorate.resilience.Deadline;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;

/** Measures the outcomes of a split, on a cluster of one node whose model returns its input. */
record OutcomeRows(Path directory, Turns turns) {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final int USERS = 100_000;
  private static final String PLAIN = "plain";
  private static final String SPLIT = "split";

  List<FeatureFigure> outcomes() throws Exception {
    Path folder = Files.createTempDirectory(directory, "outcomes");
    try (Cluster node = Cluster.local(folder, 1, "a").getFirst()) {
      ModelRegistry<Double, Double> models =
          ModelRegistry.<Double, Double>open(node, files -> inputs -> inputs);
      ConsistentStore<String, byte[]> store = node.store("plain", Codec.STRING, Codec.BYTES);
      node.ready().get(1, TimeUnit.MINUTES);
      release(models, folder);

      List<FeatureFigure> figures = new ArrayList<>();
      for (int callers : List.of(1, 64)) {
        String label = ", " + callers + " in flight";
        figures.add(
            compare(callers, _ -> answer(models, SPLIT), _ -> answer(models, PLAIN))
                .cpuMicros("an answer during a split" + label, "without a split"));
        figures.add(
            compare(callers, _ -> answerAndReport(models), _ -> answer(models, SPLIT))
                .cpuMicros("the same with `reportOutcome`" + label, "without an outcome"));
      }
      if (models.results(SPLIT).get().outcomes().stream().noneMatch(its -> its.count() > 0)) {
        throw new IllegalStateException("the cluster has stored no outcome");
      }
      store.put("key", new byte[100]).get();
      figures.add(
          compare(1, _ -> models.results(SPLIT), _ -> store.get("key"))
              .cpuMicros("`results` of that split", "a linearizable get"));
      return figures;
    }
  }

  private Turns.Rounds compare(
      int callers, IntFunction<CompletableFuture<?>> ours, IntFunction<CompletableFuture<?>> theirs)
      throws Exception {
    return turns.compare(
        turns.inFlight(callers, () -> 0, ours), turns.inFlight(callers, () -> 0, theirs));
  }

  /** Returns once one model has a single version, and the other shares its users between two. */
  private static void release(ModelRegistry<Double, Double> models, Path folder) throws Exception {
    Path first = Files.writeString(folder.resolve("first"), "1");
    for (String name : List.of(PLAIN, SPLIT)) {
      models.publish(name, "1", first).get();
      models.release(name, "1").get();
    }
    models.publish(SPLIT, "2", Files.writeString(folder.resolve("second"), "2")).get();
    CompletableFuture<Void> split = models.split(SPLIT, "2", 50).orTimeout(1, TimeUnit.MINUTES);
    // A candidate needs calls before it gets users.
    while (!split.isDone()) {
      answer(models, SPLIT).get();
    }
    split.get();
  }

  private static CompletableFuture<ModelRegistry.Answer<Double>> answer(
      ModelRegistry<Double, Double> models, String name) {
    String user = "user" + ThreadLocalRandom.current().nextInt(USERS);
    return models.answer(name, user, 1.0, Deadline.after(TIMEOUT));
  }

  /** Both versions have equal outcomes, so the split lasts. */
  private static CompletableFuture<Void> answerAndReport(ModelRegistry<Double, Double> models) {
    return answer(models, SPLIT)
        .thenAccept(answer -> {
          if (!models.reportOutcome(SPLIT, answer.receipt(), 1)) {
            throw new IllegalStateException("the outcome was not counted: " + models.models());
          }
        });
  }
}
