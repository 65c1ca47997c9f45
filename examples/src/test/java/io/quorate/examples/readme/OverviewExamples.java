package io.quorate.examples.readme;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.OperationException;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.TlsOptions;
import io.quorate.models.ModelRegistry;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.resilience.CircuitBreaker;
import io.quorate.resilience.CircuitBreakerOptions;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Guard;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.serving.ModelServer;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The examples of the Javadoc's overview. They are compiled, not run. */
abstract class OverviewExamples {
  Cluster cluster;
  Environment environment;
  ModelRegistry.Loader<float[], float[]> loader;
  Deadline deadline;
  float[] inputs;
  byte[] bytes;

  interface Stock extends StateMachine<String, Long> {
    long count(String item);
  }

  abstract String ask(URI replica);

  void start(Throwable failure) {
    String initialMembers = "a=10.0.0.1:7400,b=10.0.0.2:7400,c=10.0.0.3:7400";
    TlsOptions tls = TlsOptions.of(Path.of("a.crt"), Path.of("a.key"), Path.of("ca.crt"));
    Cluster node =
        Cluster.open(ClusterOptions.of("a", initialMembers).withName("shop").withTls(tls));
    await(node.ready());

    var stock = cluster.store("stock", Codec.STRING, Codec.LONG);

    boolean safeToRetry = OperationException.hadNoEffect(failure);
  }

  void store() {
    ConsistentStore<String, String> settings = cluster.store("app", Codec.STRING, Codec.STRING);
    await(settings.put("model", "v7"));

    ShardOptions shards = new ShardOptions(16, 3, Optional.empty());
    ShardedStore<String, Long> bank = cluster.sharded("bank", Codec.STRING, Codec.LONG, shards);
    await(bank.transact(tx -> tx.get("ada").thenAccept(n -> tx.put("ada", n.orElse(0L) + 1))));

    var features = QuorumStore.open(cluster, "features", Codec.STRING, Codec.LONG);
    await(features.put("user-7", 42L));

    var clicks = EventualStore.open(cluster, "clicks", Codec.STRING, Codec.LONG);
    await(clicks.put("user-7", 1L));
  }

  void replicate(Stock machine) {
    RaftNode<String, Long, Stock> group =
        cluster.raft().group("stock").open(machine, Codec.STRING, Codec.LONG);
    cluster.follow(group);
    await(cluster.ready());
    await(group.submit("add tea 3"));
    long tea = await(group.read(stock -> stock.count("tea"), Read.LINEARIZABLE));
  }

  void partition() {
    List<Member<String>> nodes = Member.all(List.of("n1", "n2", "n3"));
    ConsistentHashRing<String> ring = ConsistentHashRing.of(nodes, RingOptions.defaults());
    String owner = ring.ownerOf("user-7");
    String nextOwner = ring.with(Member.of("n4")).after().ownerOf("user-7"); // the same, or n4
  }

  void coordinate() {
    Coordination shared = cluster.coordination();
    await(shared.counter("orders").add(1));

    DistributedLock lock = cluster.coordination().lock("invoices");
    try (var held = await(lock.acquire(Duration.ofMinutes(1))).orElseThrow()) {
      System.out.println(held.fencingToken());
    }

    LeaderElection election = cluster.election("trainer");
    election.listen(token -> System.out.println(token.isPresent() ? "leader" : "follower"));
  }

  void send() {
    MessageBus bus = cluster.topics();
    await(bus.create("orders", TopicOptions.of(TopicKind.DURABLE)));
    await(bus.subscribe("orders", SubscribeOptions.defaults(), System.out::println));
    await(bus.publish("orders", Message.of("mug")));
  }

  void protect(URI first, URI second) throws Exception {
    Guard guard = Guard.named("ranker").timeout(Duration.ofMillis(80)).breaker().build();
    String best = guard.call(() -> ask(first), error -> "bestsellers");

    LoadBalancer<URI> replicas = LoadBalancer.of(List.of(first, second));
    String answer = guard.call(replicas, (uri, attempt) -> ask(uri));
  }

  void protectWithoutGuard(URI first) {
    CircuitBreaker breaker = CircuitBreaker.create("ranker", CircuitBreakerOptions.defaults());
    long token = breaker.acquire(); // throws while the breaker is open
    try {
      System.out.println(ask(first));
      breaker.success(token);
    } catch (RuntimeException e) {
      breaker.failure(token);
      throw e;
    }
  }

  void trainAndServe(
      TrainingOptions options, GradientFunction<float[]> gradient, BatchSource<float[]> batches) {
    var master = TrainingMaster.builder(environment, options, Optimizer.momentum(0.1, 0.9));
    var worker = TrainingWorker.builder(environment, options, gradient, batches);
    master.initial(new float[650]).run(1).steps(1_000);
    await(TrainingJob.open(cluster, options, master, worker.parameters(650)).ready());

    CheckpointStore checkpoints = CheckpointStore.open(cluster, "ranker");
    await(checkpoints.save(1, Map.of(), Map.of("w", ShardSource.of(bytes)), SaveProgress.NONE));

    ModelRegistry<float[], float[]> models = ModelRegistry.open(cluster, loader);
    await(models.publish("ranker", "7", Path.of("ranker.onnx")));
    await(models.release("ranker", "7"));
    float[] scores = await(models.predict("ranker", "user-7", inputs, deadline));
    ModelServer<float[], float[]> server = models.server();
  }

  void test() {
    Simulation simulation = Simulation.seeded(42);
    simulation.run(Duration.ofHours(1));
  }
}
