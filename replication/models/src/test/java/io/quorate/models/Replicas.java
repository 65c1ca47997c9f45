package io.quorate.models;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.Failures;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * A simulated cluster with a registry on each node. A name such as eu-1 has a zone. The file of a
 * model begins with the word that it answers, which also selects its behaviour.
 */
final class Replicas implements AutoCloseable {
  static final Duration LIMIT = Duration.ofMinutes(20);
  static final String MODEL = "ranker";

  private record Service(Cluster cluster, ModelRegistry<Integer, String> registry) {}

  final Simulation sim;

  /** The nodes whose loaders throw. */
  final Set<String> unable = new TreeSet<>();

  /** The answers that callers have received, and {@code failed}, with their numbers. */
  final Map<String, Integer> answers = new TreeMap<>();

  private final String founders;
  private final RegistryOptions options;
  private final Map<String, SimNode<Service>> nodes = new TreeMap<>();
  private final RandomGenerator random;

  Replicas(long seed, List<String> names, RegistryOptions options) {
    this.sim =
        Simulation.of(SimulationOptions.seeded(seed).withBuggify(false).withMaxEvents(500_000_000));
    this.random = sim.random("users");
    this.options = options;
    this.founders = names.stream().limit(3).map(Replicas::entry).collect(Collectors.joining(","));
    names.forEach(this::start);
    if (names.size() > 3) {
      await(cluster(names.get(0)).ready());
      await(cluster(names.get(0)).nodes().set(names.stream().map(NodeId::of).toList(), LIMIT));
    }
    names.forEach(name -> await(cluster(name).ready()));
  }

  static Replicas of(String... names) {
    return new Replicas(1, List.of(names), RegistryOptions.defaults());
  }

  private static String entry(String name) {
    return name + "=" + SimNode.addressOf(NodeId.of(name));
  }

  void start(String name) {
    if (name.contains("-")) {
      sim.network().zone(name.split("-")[0], NodeId.of(name));
    }
    nodes.put(
        name,
        sim.node(
            NodeId.of(name),
            environment -> {
              Cluster cluster = Cluster.open(environment, ClusterOptions.of(entry(name), founders));
              return new Service(
                  cluster,
                  ModelRegistry.open(
                      cluster,
                      files -> load(name, files),
                      options,
                      answer -> !answer.equals("NaN")));
            }));
  }

  private Model<Integer, String> load(String node, ModelFiles files) throws IOException {
    String word;
    try (InputStream in = files.open(files.names().get(0))) {
      word = new String(in.readNBytes(16), StandardCharsets.ISO_8859_1).split(" ")[0];
    }
    if (word.equals("fatal")) {
      // As a native library that runs out of memory, under a supervisor.
      sim.at(Duration.ofMillis(1), node(node)::kill);
      sim.at(Duration.ofSeconds(1), node(node)::restart);
    }
    if (word.equals("fatal") || word.equals("vast")) {
      sim.takeTime(Duration.ofSeconds(3));
    }
    if (word.equals("broken") || unable.contains(node)) {
      throw new IOException("not a model");
    }
    return inputs -> {
      if (word.equals("slow")) {
        sim.takeTime(Duration.ofMillis(40));
      } else if (word.equals("flaky") && inputs.stream().anyMatch(input -> input % 20 == 0)) {
        throw new IllegalStateException("one input in twenty fails");
      } else if (word.equals("picky")) {
        throw new IllegalArgumentException("the input has another shape");
      }
      return Collections.nCopies(inputs.size(), word);
    };
  }

  static Map<String, ShardSource> content(String word, int bytes) {
    byte[] file = Arrays.copyOf((word + " ").getBytes(StandardCharsets.ISO_8859_1), bytes);
    return Map.of("model.bin", ShardSource.of(file));
  }

  /** Publishes a version that is named after its word, on the first running node. */
  void publish(String word) {
    await(first().publish(MODEL, word, content(word, 100)));
  }

  void release(String word) {
    publish(word);
    await(first().release(MODEL, word));
    run(1);
  }

  ModelRegistry<Integer, String> first() {
    return on(running().get(0));
  }

  List<String> running() {
    return nodes.keySet().stream().filter(name -> node(name).isRunning()).toList();
  }

  SimNode<?> node(String name) {
    return nodes.get(name);
  }

  Cluster cluster(String name) {
    return nodes.get(name).service().cluster();
  }

  ModelRegistry<Integer, String> on(String name) {
    return nodes.get(name).service().registry();
  }

  ModelStatus status(String name) {
    return on(name).models().get(0);
  }

  CompletableFuture<String> call(String name, String user) {
    Deadline deadline =
        Deadline.after(Duration.ofSeconds(1), node(name).environment().clock()::monotonicNanos);
    return on(name).predict(MODEL, user, random.nextInt(1_000), deadline);
  }

  String predict(String name) {
    return await(call(name, "ann"));
  }

  /** From now on, random users call random running nodes that serve the model. */
  void traffic(int callsPerSecond) {
    List<String> names = List.copyOf(nodes.keySet());
    sim.every(
        Duration.ofSeconds(1).dividedBy(callsPerSecond),
        () -> {
          String name = names.get(random.nextInt(names.size()));
          if (node(name).isRunning() && on(name).versionOf(MODEL, "").isPresent()) {
            call(name, "user " + random.nextInt(100_000))
                .whenComplete(
                    (word, failure) ->
                        answers.merge(failure == null ? word : "failed", 1, Integer::sum));
          }
        });
  }

  <R> R await(CompletableFuture<R> future) {
    return sim.await(future, LIMIT);
  }

  Throwable failureOf(CompletableFuture<?> future) {
    return await(future.handle((result, failure) -> Failures.cause(failure)));
  }

  void run(int seconds) {
    sim.run(Duration.ofSeconds(seconds));
  }

  void cutOff(List<String> names) {
    List<NodeId> inside = names.stream().map(NodeId::of).toList();
    List<NodeId> outside = new ArrayList<>(nodes.keySet().stream().map(NodeId::of).toList());
    outside.removeAll(inside);
    sim.network().partition(inside, outside);
  }

  Admin.Page page(String name, String path) {
    return await(Admin.of(node(name).environment()).page(path));
  }

  /** The registry's report on a node. */
  Report report(String name) {
    return await(Admin.of(node(name).environment()).report()).reports("components").stream()
        .filter(part -> part.text("kind").equals("models"))
        .findFirst()
        .orElseThrow();
  }

  /** The files on a node's disk that have the bytes of a version. */
  List<String> shards(String name) {
    return node(name).disk().paths().stream().filter(path -> path.contains("/shard-")).toList();
  }

  @Override
  public void close() {
    sim.close();
  }
}
