package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.models.ModelFiles;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ReleaseOptions;
import io.quorate.models.RolledBackException;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.random.RandomGenerator;

/** Publishes and releases versions of a model that answers with the content of its file. */
final class ModelsWorkload {
  private static final String MODEL = "ranker";
  private static final String BROKEN = "broken";
  static final ReleaseOptions QUICK =
      ReleaseOptions.defaults()
          .withSteps(50)
          .withStepTime(Duration.ofSeconds(1))
          .withMinCalls(0)
          .withProbation(0, Duration.ZERO);

  private final Life life;
  private final Ledger releases;

  ModelsWorkload(Life life) {
    this.life = life;
    this.releases = new Ledger(life, "the model registry");
  }

  static ModelRegistry<String, String> open(Cluster cluster) {
    return ModelRegistry.open(cluster, ModelsWorkload::load);
  }

  private static Model<String, String> load(ModelFiles files) throws IOException {
    try (InputStream in = files.open(files.names().get(0))) {
      String content = new String(in.readAllBytes(), StandardCharsets.UTF_8);
      if (content.equals(BROKEN)) {
        throw new IOException("the file is no model");
      }
      return inputs -> Collections.nCopies(inputs.size(), content);
    }
  }

  CompletableFuture<?> work(Shop shop, RandomGenerator random) {
    if (random.nextInt(20) == 0) {
      return releaseBroken(shop.models.orElseThrow(), BROKEN + random.nextInt(1_000_000_000));
    }
    return random.nextInt(4) == 0
        ? releases.write(
            Durability.TWO_DISKS, version -> release(shop.models.orElseThrow(), version))
        : answer(shop, "user " + random.nextInt(100));
  }

  private CompletableFuture<?> releaseBroken(ModelRegistry<String, String> models, String version) {
    return models
        .publish(MODEL, version, Map.of("model.bin", ShardSource.of(Codec.STRING.encode(BROKEN))))
        .thenCompose(published -> models.release(MODEL, version, QUICK))
        .handle((done, failure) -> {
          if (failure == null) {
            throw Check.HONESTY.violated(
                "version " + version + " cannot be loaded, but was released");
          }
          life.occurred.accept("failed release of a bad model", 1);
          return null;
        });
  }

  private CompletableFuture<?> release(ModelRegistry<String, String> models, String version) {
    byte[] file = Codec.STRING.encode(version + " of " + releases.value());
    return models
        .publish(MODEL, version, Map.of("model.bin", ShardSource.of(file)))
        .thenCompose(published -> models.release(MODEL, version, QUICK))
        .handle((done, failure) -> {
          if (FailureInspector.cause(failure) instanceof RolledBackException rolledBack) {
            // Faults may keep most replicas from loading a version.
            throw new IndeterminateException(rolledBack.getMessage(), rolledBack);
          } else if (failure != null) {
            throw new CompletionException(FailureInspector.cause(failure));
          }
          life.occurred.accept("release of a model", 1);
          return null;
        });
  }

  /** The version that has answered; empty if the model has none. */
  private CompletableFuture<Optional<String>> answer(Shop shop, String user) {
    Deadline deadline =
        Deadline.after(Duration.ofSeconds(100), shop.cluster.environment().clock()::monotonicNanos);
    return shop.models
        .orElseThrow()
        .answer(MODEL, user, "input", deadline)
        .handle((answer, failure) -> {
          if (FailureInspector.cause(failure) instanceof NoSuchElementException) {
            return Optional.empty();
          } else if (failure != null) {
            throw new RefusedException(
                FailureInspector.reason(failure), FailureInspector.cause(failure));
          } else if (!answer.value().equals(answer.version() + " of " + releases.value())) {
            throw Check.DATA.violated("version " + answer.version() + " answers " + answer.value());
          }
          return Optional.of(answer.version());
        });
  }

  CompletableFuture<?> probe(Shop shop) {
    return answer(shop, "probe");
  }

  /** Each node serves the last release. */
  CompletableFuture<?> check(Shop shop) {
    return answer(shop, "check")
        .thenAccept(version -> {
          Map<String, String> found = new TreeMap<>();
          version.ifPresent(
              main -> releases.notAfter(main).forEach(key -> found.put(key, releases.value())));
          releases.require(Check.DATA, found);
        });
  }
}
