package io.quorate.compatibility;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ReleaseOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.resilience.Deadline;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;

/**
 * A node of {@link CatalogUpgrade}, written for {@code 0f55ed9e}. It runs commands that are given
 * as text.
 */
public final class CatalogMember implements UnaryOperator<String> {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private record Stores(
      QuorumStore<String, String> quorum,
      EventualStore<String, String> eventual,
      ShardedStore<String, String> sharded) {}

  private final Cluster cluster;
  private final ModelRegistry<String, String> models;
  private final Path files;
  private final Map<String, Stores> stores = new ConcurrentHashMap<>();

  public CatalogMember(String name, String founders, Path directory) {
    cluster = Cluster.open(ClusterOptions.of(name, founders).withDirectory(directory));
    files = directory.getParent();
    models =
        ModelRegistry.open(
            cluster,
            version -> {
              String answer = Files.readString(version.path());
              return inputs -> inputs.stream().map(input -> answer).toList();
            });
  }

  private Stores open(String name) {
    Codec<String> text = Codec.STRING;
    return new Stores(
        QuorumStore.open(cluster, name + "-q", text, text),
        EventualStore.open(cluster, name + "-e", text, text),
        cluster.sharded(name + "-s", text, text, new ShardOptions(2, 3, Optional.empty())));
  }

  @Override
  public String apply(String command) {
    String[] words = command.split(" ");
    switch (words[0]) {
      case "open" -> stores.computeIfAbsent(words[1], this::open);
      case "ready" -> cluster.ready().join();
      case "put" -> put(stores.get(words[1]), words[2]);
      case "replace" -> {
        Report arguments =
            Report.of("kind", "list")
                .with("name", "coordination")
                .with("node", words[1])
                .with("successor", words[2].split("=")[0])
                .with("address", words[2].split("=")[1])
                .with("millis", TIMEOUT.toMillis());
        Admin.of(cluster.environment())
            .ask(cluster.environment().self(), "replace", arguments, TIMEOUT.multipliedBy(2))
            .join();
      }
      case "can-stop" -> {
        return String.valueOf(Admin.of(cluster.environment()).page("/can-stop").join().status());
      }
      case "close" -> cluster.close();
      case "release" -> {
        models.publish("ranker", words[1], files.resolve(words[1])).join();
        models
            .release(
                "ranker",
                words[1],
                ReleaseOptions.defaults()
                    .withSteps(50)
                    .withStepTime(Duration.ofSeconds(1))
                    .withMinCalls(10))
            .join();
      }
      case "rollback" -> models.rollback("ranker", words[1]).join();
      case "predict" -> {
        return models.predict("ranker", words[1], "input", Deadline.after(TIMEOUT)).join();
      }
      case "serves" -> {
        return String.valueOf(models.versionOf("ranker", words[1]).isPresent());
      }
      case "has" -> {
        return String.valueOf(has(stores.get(words[1]), words[2]));
      }
      default -> {
        Report arguments =
            Report.of("kind", "cluster")
                .with("name", "cluster")
                .with("entry", words[words.length - 1])
                .with("millis", TIMEOUT.toMillis());
        return Admin.of(cluster.environment())
            .ask(cluster.environment().self(), words[0], arguments, TIMEOUT)
            .join()
            .toJson();
      }
    }
    return "done";
  }

  private static void put(Stores all, String key) {
    all.quorum.put(key, key).join();
    all.eventual.put(key, key).join();
    all.sharded.put(key, key).join();
  }

  private static boolean has(Stores all, String key) {
    return all.quorum.get(key).join().value().isPresent()
        && all.eventual.get(key).join().value().isPresent()
        && all.sharded.get(key).join().isPresent();
  }
}
