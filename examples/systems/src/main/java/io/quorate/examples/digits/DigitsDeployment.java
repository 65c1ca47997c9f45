package io.quorate.examples.digits;

import io.quorate.pytorch.TorchModel;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Guard;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Split;
import io.quorate.resilience.serving.SplitRouter;
import io.quorate.resilience.serving.Tensor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** Two replicas that serve all versions in a directory, and a client that splits its calls. */
final class DigitsDeployment implements AutoCloseable {
  private static final int REPLICAS = 2;
  private static final String NAME = "digits";

  /** A replica. In production, this is the address of another process. */
  private record Replica(String name, ModelServer<Tensor, Tensor> server) {}

  /** An answer and the version that gave it. */
  record Answer(String version, int digit) {}

  /** Calls and right answers of a version. */
  record Tally(int calls, int right) {
    Tally plus(boolean correct) {
      return new Tally(calls + 1, right + (correct ? 1 : 0));
    }
  }

  private final List<Replica> replicas;
  private final LoadBalancer<Replica> balancer;
  private final Guard guard = Guard.named(NAME).build();
  private final SplitRouter router;
  private final ConcurrentHashMap<String, Integer> attempts = new ConcurrentHashMap<>();

  DigitsDeployment(TorchModel<DigitImages> model, Path versions, String first) {
    replicas =
        IntStream.rangeClosed(1, REPLICAS)
            .mapToObj(i ->
                new Replica(
                    "replica-" + i,
                    ModelServer.open(
                        (name, version) -> model.open(versions.resolve(version)),
                        ServingOptions.memory(100_000_000))))
            .toList();
    balancer = LoadBalancer.of(replicas);
    router = SplitRouter.of(Split.all(first));
    router.onWorse(router::adopt);
  }

  Split split() {
    return router.split();
  }

  /** Loads a version on all replicas, then sends it a share of the users. */
  void tryVersion(String version, double percent) throws ExecutionException, InterruptedException {
    for (Replica replica : replicas) {
      replica.server.load(NAME, version).get();
    }
    router.adopt(router.split().with(version, percent));
  }

  void promote(String version) {
    router.adopt(router.split().promote(version));
  }

  /** Calls that reached a version, even those that failed. */
  int attempts(String version) {
    return attempts.getOrDefault(version, 0);
  }

  /** Sends each image as the request of another user, and counts the answers of each version. */
  TreeMap<String, Tally> ask(DigitImages digits) throws Exception {
    TreeMap<String, Tally> tallies = new TreeMap<>();
    for (int i = 0; i < digits.size(); i++) {
      Tensor image = digits.image(i);
      Answer answer =
          router.call("user-" + i, version -> predict(version, image)).get(10, TimeUnit.SECONDS);
      boolean right = answer.digit == digits.labels().get(i);
      tallies.merge(answer.version, new Tally(1, right ? 1 : 0), (tally, one) -> tally.plus(right));
    }
    return tallies;
  }

  private CompletableFuture<Answer> predict(String version, Tensor image) {
    attempts.merge(version, 1, Integer::sum);
    return guard
        .callAsync(
            balancer,
            (replica, attempt) ->
                replica.server.predict(NAME, version, image, Deadline.after(Duration.ofSeconds(5))))
        .thenApply(scores -> new Answer(version, best(scores.floats())));
  }

  /** The class with the highest score. Scores that are not numbers are a failure of the version. */
  private static int best(float[] scores) {
    int best = 0;
    for (int i = 0; i < scores.length; i++) {
      if (!Float.isFinite(scores[i])) {
        throw new IllegalStateException("the score of class " + i + " is " + scores[i]);
      }
      best = scores[i] > scores[best] ? i : best;
    }
    return best;
  }

  @Override
  public void close() {
    balancer.close();
    replicas.forEach(replica -> replica.server.close());
  }
}
