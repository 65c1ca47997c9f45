package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Signature;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.ObjIntConsumer;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * A simulated cluster with a registry on each node. A name such as eu-1 has a zone. The file of a
 * model begins with the word that it answers, which also selects its behaviour.
 */
final class Replicas extends SimCluster<Replicas.Service> {
  static final Duration LIMIT = Duration.ofMinutes(20);
  static final String MODEL = "ranker";
  static final List<String> MEMBERS = List.of("ap-member", "eu-member", "us-member");

  /** The DNS name of the remote replicas. */
  static final String PEERS = "replicas";

  /** A remote replica has no cluster. */
  record Service(
      Optional<Cluster> cluster,
      ModelRegistry<Integer, String> registry,
      CompletableFuture<Void> ready) {}

  /** Code that runs in a model, for each input. */
  interface Behaviour {
    void run(String node, String word, int input);
  }

  Behaviour onCall = (node, word, input) -> {};
  Function<String, Optional<Signature>> signatures = word -> Optional.empty();

  /** Selects the inputs whose answers each version rejects after its computation. */
  IntPredicate isOutside = input -> false;

  /** Runs once for each batch, with the number of earlier batches of the loaded copy. */
  ObjIntConsumer<String> onBatch = (word, earlier) -> {};

  /** The time that callers wait. */
  Duration deadline = Duration.ofSeconds(1);

  /** The memory that a model states; 0 for none. */
  ToLongFunction<String> memory = word -> 0;

  /** True while the callers pause. */
  boolean paused;

  /** The processes that a model has ended. */
  int crashes;

  /** The nodes to which {@link #traffic} goes while they are ready. */
  private final List<String> targets = new ArrayList<>();

  private final Set<String> dying = new TreeSet<>();
  private int joined;

  final Simulation sim = simulation;

  /** The nodes whose loaders throw. */
  final Set<String> unable = new TreeSet<>();

  /** The answers that callers have received, and {@code failed}, with their numbers. */
  final Map<String, Integer> answers = new TreeMap<>();

  final String initialMembers;
  private final RegistryOptions options;
  final RandomGenerator random;

  Replicas(long seed, List<String> names, RegistryOptions options) {
    super(
        Simulation.of(SimulationOptions.seeded(seed).withBuggify(false).withMaxEvents(500_000_000)),
        LIMIT);
    this.random = sim.random("users");
    this.options = options;
    this.initialMembers = addresses(names.stream().limit(3).map(NodeId::of).toList());
    names.forEach(this::start);
    if (names.size() > 3) {
      await(cluster(names.get(0)).ready());
      await(cluster(names.get(0)).nodes().set(names.stream().map(NodeId::of).toList(), LIMIT));
    }
    names.forEach(name -> await(cluster(name).ready()));
  }

  static Replicas of(String... names) {
    return of(1, names);
  }

  static Replicas of(long seed, String... names) {
    return new Replicas(seed, List.of(names), RegistryOptions.defaults());
  }

  void start(String name) {
    start(
        name,
        environment -> {
          Cluster cluster =
              Cluster.open(environment, ClusterOptions.of(addresses(ids(name)), initialMembers));
          var registry =
              ModelRegistry.open(cluster, files -> load(name, files), options, Replicas::isNumber);
          return new Service(Optional.of(cluster), registry, registry.ready());
        });
  }

  private static boolean isNumber(String answer) {
    return !answer.equals("NaN");
  }

  private void start(String name, Function<Environment, Service> boot) {
    if (name.contains("-")) {
      sim.network().zone(name.split("-")[0], NodeId.of(name));
    }
    start(NodeId.of(name), boot);
    targets.add(name);
  }

  /** Three members in three zones that serve no model, with remote replicas. */
  static Replicas fleet(long seed, int count) {
    Replicas all =
        new Replicas(seed, MEMBERS, RegistryOptions.defaults().withServed(name -> false));
    all.join(count);
    return all;
  }

  /** Starts remote replicas with new names, in the zones of the {@link #MEMBERS}. */
  List<String> join(int count) {
    ReplicaOptions remote =
        ReplicaOptions.of(initialMembers)
            .withPeers(PEERS + ":" + SimNode.addressOf(NodeId.of("a")).port());
    List<String> names =
        Stream.generate(() -> MEMBERS.get(joined % 3).replace("member", "pod" + joined++))
            .limit(count)
            .toList();
    for (String name : names) {
      start(
          name,
          environment -> {
            var registry =
                ModelRegistry.remote(
                    environment,
                    remote,
                    files -> load(name, files),
                    options.withServed(any -> true),
                    Replicas::isNumber);
            registry.advertise(name);
            return new Service(Optional.empty(), registry, registry.ready());
          });
      node(name).closeGradually();
    }
    return names;
  }

  /** The remote replicas that have not been retired. */
  List<String> pods() {
    return targets.stream().filter(name -> name.contains("-pod")).toList();
  }

  /** Stops a remote replica as an autoscaler does. */
  void retire(String name) {
    targets.remove(name);
    on(name).drain().thenRun(() -> sim.at(Duration.ofMillis(1), node(name)::stop));
  }

  boolean isReady(String name) {
    return node(name).isRunning()
        && service(name) != null
        && service(name).ready().isDone()
        && on(name).versionOf(MODEL, "").isPresent();
  }

  /**
   * Ends a process from within a model. A supervisor restarts a member, and replaces a remote
   * replica.
   */
  void die(String name) {
    if (dying.add(name)) {
      crashes++;
      sim.at(Duration.ofMillis(1), node(name)::kill);
      sim.at(
          Duration.ofSeconds(1),
          () -> {
            dying.remove(name);
            if (!name.contains("-pod")) {
              node(name).restart();
            } else if (targets.remove(name)) {
              join(1);
            }
          });
    }
    sim.takeTime(Duration.ofSeconds(3));
  }

  /** Closes a remote replica a second from now, without a drain. An autoscaler replaces it. */
  void closeSoon(String name) {
    if (dying.add(name)) {
      crashes++;
      sim.at(
          Duration.ofSeconds(1),
          () -> {
            targets.remove(name);
            node(name).stop();
            join(1);
          });
    }
  }

  /** Sends no further calls to the members, so that the remote replicas get the whole traffic. */
  Replicas withoutCallsToMembers() {
    targets.removeAll(MEMBERS);
    return this;
  }

  /** Ends a remote replica from outside. An autoscaler starts another. */
  void kill(String name) {
    targets.remove(name);
    node(name).kill();
    sim.at(Duration.ofSeconds(10), () -> join(1));
  }

  /**
   * Runs until {@code condition} holds, which is checked four times a second; returns the seconds.
   */
  double until(BooleanSupplier condition) {
    int steps = 0;
    for (; !condition.getAsBoolean(); steps++) {
      assertThat(steps).as("quarters of a second").isLessThan(4_800);
      sim.run(Duration.ofMillis(250));
    }
    return steps / 4.0;
  }

  private Model<Integer, String> load(String node, ModelFiles files) throws IOException {
    String word;
    try (InputStream in = files.open(files.names().get(0))) {
      word = new String(in.readNBytes(16), StandardCharsets.ISO_8859_1).split(" ")[0];
    }
    if (word.equals("fatal")) {
      die(node);
    } else if (word.equals("vast")) {
      sim.takeTime(Duration.ofSeconds(3));
    }
    if (word.equals("broken") || unable.contains(node)) {
      throw new IOException("not a model");
    }
    return new Model<>() {
      private int batches;

      @Override
      public List<String> predict(List<Integer> inputs) {
        onBatch.accept(word, batches++);
        return compute(node, word, inputs);
      }

      @Override
      public void checkAnswer(String answer) {
        if (answer.equals("outside")) {
          throw new IllegalArgumentException("an index is outside its table");
        }
      }

      @Override
      public Optional<Signature> signature() {
        return signatures.apply(word);
      }

      @Override
      public long bytes() {
        return memory.applyAsLong(word);
      }
    };
  }

  private List<String> compute(String node, String word, List<Integer> inputs) {
    inputs.forEach(input -> onCall.run(node, word, input));
    if (word.equals("deadly")) {
      die(node);
    } else if (word.equals("slow")) {
      sim.takeTime(Duration.ofMillis(40));
    } else if (word.equals("flaky") && inputs.stream().anyMatch(input -> input % 20 == 0)) {
      throw new IllegalStateException("one input in twenty fails");
    } else if (word.equals("picky")) {
      throw new IllegalArgumentException("the input has another shape");
    }
    return inputs.stream().map(input -> isOutside.test(input) ? "outside" : word).toList();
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
    release(MODEL, word);
  }

  void release(String model, String word) {
    await(first().publish(model, word, content(word, 100)));
    await(first().release(model, word));
    run(1);
  }

  ModelRegistry<Integer, String> first() {
    return on(running().stream().filter(name -> !name.contains("-pod")).findFirst().orElseThrow());
  }

  Cluster cluster(String name) {
    return service(name).cluster().orElseThrow();
  }

  ModelRegistry<Integer, String> on(String name) {
    return service(name).registry();
  }

  ModelStatus status(String name) {
    return on(name).models().get(0);
  }

  CompletableFuture<String> call(String name, String user) {
    return call(name, MODEL, user);
  }

  CompletableFuture<String> call(String name, String model, String user) {
    Deadline end = Deadline.after(deadline, node(name).environment().clock()::monotonicNanos);
    return on(name).predict(model, user, random.nextInt(1_000), end);
  }

  String predict(String name) {
    return await(call(name, "ann"));
  }

  /** From now on, random users call random running nodes that serve the model. */
  void traffic(double callsPerSecond) {
    traffic(MODEL, callsPerSecond);
  }

  void traffic(String model, double callsPerSecond) {
    sim.every(
        Duration.ofNanos((long) (1e9 / callsPerSecond)),
        () -> {
          String name = targets.get(random.nextInt(targets.size()));
          if (!paused && isReady(name)) {
            call(name, model, "user " + random.nextInt(100_000))
                .whenComplete((word, failure) ->
                    answers.merge(failure == null ? word : "failed", 1, Integer::sum));
          }
        });
  }

  Throwable failureOf(CompletableFuture<?> future) {
    return await(future.handle((result, failure) -> FailureInspector.cause(failure)));
  }

  void run(int seconds) {
    sim.run(Duration.ofSeconds(seconds));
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
}
