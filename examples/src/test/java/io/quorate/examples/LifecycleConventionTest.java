package io.quorate.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftClient;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.callback.OpenReplyRegistry;
import io.quorate.core.codec.Codec;
import io.quorate.core.membership.Membership;
import io.quorate.core.membership.MembershipOptions;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BrokerHost;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.examples.readme.settings.Job;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.WorkerBuilder;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** All components start and stop as the conventions in the manual say. */
class LifecycleConventionTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final List<NodeId> ALONE = List.of(A);
  private static final Codec<String> TEXT = Codec.STRING;
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final Duration WHILE = Duration.ofSeconds(15);
  private static final TrainingOptions JOB = TrainingOptions.of("job", "v1", 1, 1);

  /** A component; {@code open} returns it or its future, and {@code peer} starts what it needs. */
  record Component(
      Class<?> type, Function<Environment, ?> open, Optional<Consumer<Environment>> peer) {
    @Override
    public String toString() {
      return type.getSimpleName();
    }
  }

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));

  private final Map<NodeId, Environment> nodes = new TreeMap<>();

  @AfterEach
  void close() {
    sim.close();
  }

  static Stream<Component> components() {
    return Stream.concat(
        dependents(),
        Stream.of(
            alone(Raft.class, Raft::open),
            alone(RaftNode.class, node -> store(node).node()),
            alone(ConsistentStore.class, node -> store(node)),
            alone(Coordination.class, node -> Coordination.open(Raft.open(node), ALONE)),
            alone(Cluster.class, node -> cluster(node)),
            alone(ShardedStore.class, node -> sharded(node)),
            alone(
                ReplicatedTopics.class,
                node -> ReplicatedTopics.open(Raft.open(node), "topics", ALONE)),
            alone(
                MessageBus.class,
                node ->
                    MessageBus.open(
                        node, Broker.openInMemory(node, "news"), BusOptions.defaults())),
            alone(
                BrokerHost.class,
                node -> BrokerHost.open(node, Broker.openInMemory(node, "news"), "news")),
            alone(
                Membership.class,
                node ->
                    Membership.open(
                        node,
                        MembershipOptions.of("shop", SimNode.addressOf(A)).withKey(new byte[32]))),
            alone(QuorumStore.class, node -> quorum(node)),
            alone(EventualStore.class, node -> eventual(node)),
            alone(
                MergingStore.class,
                node ->
                    MergingStore.open(
                        node, ALONE, TEXT, Codec.LONG, 0L, Math::max, EventualOptions.in("m"))),
            alone(CheckpointStore.class, node -> checkpoints(node)),
            alone(TrainingMaster.class, node -> master(node).open()),
            alone(
                TrainingJob.class,
                node -> TrainingJob.open(cluster(node), JOB, master(node).run(1), workers(node))),
            alone(
                ModelServer.class,
                node ->
                    ModelServer.open(
                        (name, version) -> inputs -> inputs, ServingOptions.memory(1)))));
  }

  static Stream<Component> dependents() {
    return Stream.of(
        needing(LeaderElection.class, node -> election(node), node -> election(node)),
        needing(
            LeaderElection.class,
            node ->
                LeaderElection.open(
                    ConsistentStore.remote(node, "store", List.of(B), TEXT, TEXT), "chief", MINUTE),
            node -> store(node)),
        needing(
            RaftClient.class,
            node -> RaftClient.open(node, "store", List.of(B), TEXT, TEXT),
            node -> store(node)),
        needing(ParameterStore.class, node -> tables(node, 4), node -> leadTables(node)),
        needing(TrainingWorker.class, node -> worker(node), node -> master(node).open()));
  }

  private static Component alone(Class<?> type, Function<Environment, ?> open) {
    return new Component(type, open, Optional.empty());
  }

  private static Component needing(
      Class<?> type, Function<Environment, ?> open, Consumer<Environment> peer) {
    return new Component(type, open, Optional.of(peer));
  }

  @ParameterizedTest
  @MethodSource("components")
  void a_component_becomes_ready_and_ends_only_when_it_is_closed(Component kind) throws Exception {
    AutoCloseable component = open(kind);
    CompletableFuture<?> ready = call(kind, component, "ready");
    if (kind.peer.isPresent()) {
      sim.run(WHILE);
      assertThat(ready).as("ready without its peer").isNotDone();
      kind.peer.get().accept(node(B));
    }
    sim.await(ready, MINUTE);
    call(kind, component, "ended").cancel(false);
    CompletableFuture<?> ended = call(kind, component, "ended");
    assertThat(ended).isNotDone();

    for (int time = 0; time < 2; time++) {
      sim.await(call(kind, component, "shutdown"), MINUTE);
      component.close();
    }

    sim.await(ended, MINUTE);
  }

  static Stream<Component> ofAnEnvironment() {
    return components().filter(kind -> kind.type != ModelServer.class);
  }

  @ParameterizedTest
  @MethodSource("ofAnEnvironment")
  void a_component_ends_with_its_environment(Component kind) {
    Lifecycle component = (Lifecycle) open(kind);
    sim.run(Duration.ofSeconds(2));
    CompletableFuture<Void> awaited = component.ended();
    CompletableFuture<Void> callback = component.ended().thenRun(() -> {});

    sim.node(A).stop();
    sim.run(WHILE);

    assertThat(awaited).isCompleted();
    assertThat(callback).isCompleted();
    assertThat(component.ended()).isCompleted();
  }

  @ParameterizedTest
  @MethodSource("ofAnEnvironment")
  void a_component_ends_with_the_error_that_ends_its_environment(Component kind) {
    Lifecycle component = (Lifecycle) open(kind);
    CompletableFuture<Void> ended = component.ended();

    OpenReplyRegistry.of(node(A)).endWith(new IllegalStateException("the heap is full"));
    sim.node(A).stop();
    sim.run(WHILE);

    assertThat(ended).isCompletedExceptionally();
    assertThat(component.ended()).isCompletedExceptionally();
  }

  static Stream<Component> reopenable() {
    // These close their environment, or leave other components open.
    Set<Class<?>> others =
        Set.of(Cluster.class, ShardedStore.class, RaftNode.class, TrainingJob.class);
    return Stream.concat(
        components().filter(kind -> !others.contains(kind.type)),
        Stream.of(
            alone(
                ConsistentStore.class,
                node -> ConsistentStore.remote(node, "store", List.of(B), TEXT, TEXT)),
            alone(MessageBus.class, node -> ReplicatedTopics.remote(node, "topics", List.of(B)))));
  }

  @ParameterizedTest
  @MethodSource("reopenable")
  void a_component_opens_again_right_after_its_shutdown(Component kind) throws Exception {
    for (int time = 0; time < 2; time++) {
      AutoCloseable component = open(kind);
      sim.run(Duration.ofSeconds(2));
      assertThat(call(kind, component, "ended")).isNotDone();
      sim.await(call(kind, component, "shutdown"), MINUTE);
    }
  }

  @Test
  void a_group_shuts_down_while_the_former_log_of_its_node_is_closing() {
    Raft former = Raft.open(node(A));
    sim.await(former.ready(), MINUTE);
    former.close();

    sim.await(store(node(A)).shutdown(), MINUTE);

    assertThat(sim.await(store(node(A)).get("mug"), MINUTE)).isEmpty();
  }

  @Test
  void each_component_whose_disk_fails_ends_with_the_error() {
    Environment node = node(A);
    Cluster cluster = cluster(node);
    ShardedStore<String, String> sharded =
        cluster.sharded("many", TEXT, TEXT, ShardOptions.forNodes(1));
    ConsistentStore<String, String> view = cluster.store("prices", TEXT, TEXT);
    QuorumStore<String, String> quorum = sim.await(quorum(node), MINUTE);
    EventualStore<String, String> eventual = sim.await(eventual(node), MINUTE);
    List<Lifecycle> all =
        List.of(
            cluster,
            cluster.raft(),
            cluster.coordination(),
            cluster.topics(),
            sharded,
            view,
            quorum,
            eventual);
    all.forEach(each -> sim.await(each.ready(), MINUTE));
    sim.await(view.shutdown(), MINUTE);
    assertThat(all).noneMatch(each -> each.ended().isDone());

    List<Supplier<CompletableFuture<?>>> writes =
        List.of(
            () -> view.put("mug", "2"),
            () -> quorum.put("mug", "2"),
            () -> eventual.put("mug", "2"));
    for (Supplier<CompletableFuture<?>> write : writes) {
      sim.node(A).disk().failNextSync();
      sim.runUntil(write.get()::isDone, MINUTE);
      sim.run(WHILE);
    }

    assertThat(all).allMatch(each -> each.ended().isCompletedExceptionally());
  }

  @ParameterizedTest
  @MethodSource("dependents")
  void a_component_that_closes_while_it_waits_is_never_ready(Component kind) throws Exception {
    AutoCloseable component = open(kind);
    CompletableFuture<?> ready = call(kind, component, "ready");
    sim.run(Duration.ofSeconds(1));

    sim.await(call(kind, component, "shutdown"), MINUTE);

    sim.runUntil(ready::isCompletedExceptionally, MINUTE);
  }

  @Test
  void an_election_whose_disk_fails_ends_with_the_error() {
    LeaderElection election = election(node(A));
    sim.run(Duration.ofSeconds(1));
    sim.node(A).disk().readOnly(true);
    election(node(B));

    assertThatThrownBy(() -> sim.await(election.ended(), MINUTE))
        .hasStackTraceContaining("the log has stopped");
  }

  @Test
  void tables_that_the_leader_refuses_are_not_ready_and_say_why() {
    ParameterStore wider = tables(node(A), 8);
    leadTables(node(B));

    assertThatThrownBy(() -> sim.await(wider.ready(), MINUTE)).hasStackTraceContaining("items");
  }

  @Test
  void a_model_server_waits_for_its_loads_at_the_start_and_at_the_end() {
    CompletableFuture<Void> loading = new CompletableFuture<>();
    CompletableFuture<Void> loaded = new CompletableFuture<>();
    CompletableFuture<Void> closed = new CompletableFuture<>();
    Model<String, String> model =
        new Model<>() {
          @Override
          public List<String> predict(List<String> inputs) {
            return inputs;
          }

          @Override
          public void close() {
            closed.complete(null);
          }
        };
    ModelServer<String, String> server =
        ModelServer.open(
            (name, version) -> {
              loading.complete(null);
              loaded.join();
              return model;
            },
            ServingOptions.memory(1));
    server.load("ranker", "1");
    loading.join();
    CompletableFuture<Void> ready = server.ready();
    assertThat(ready).isNotDone();

    assertThat(server.shutdown()).isNotDone();
    loaded.complete(null);

    assertThat(server.ended()).succeedsWithin(MINUTE);
    assertThat(closed).isDone();
    assertThat(ready).isCompletedExceptionally();
  }

  private Environment node(NodeId id) {
    Environment node = nodes.computeIfAbsent(id, sim::environment);
    NodeId other = id.equals(A) ? B : A;
    node.transport().setPeer(other, SimNode.addressOf(other));
    return node;
  }

  private AutoCloseable open(Component kind) {
    Object opened = kind.open.apply(node(A));
    return (AutoCloseable)
        (opened instanceof CompletableFuture<?> later ? sim.await(later, MINUTE) : opened);
  }

  /** Uses reflection, since the module {@code resilience} does not know {@link Lifecycle}. */
  private static CompletableFuture<?> call(Component kind, Object component, String name)
      throws ReflectiveOperationException {
    return (CompletableFuture<?>) kind.type.getMethod(name).invoke(component);
  }

  private static Cluster cluster(Environment node) {
    return Cluster.open(node, ClusterOptions.of("a", "a=" + SimNode.addressOf(A)));
  }

  private static CompletableFuture<QuorumStore<String, String>> quorum(Environment node) {
    return QuorumStore.open(
        node, Placement.everywhere(1, ALONE), TEXT, TEXT, QuorumOptions.in("q"));
  }

  private static CompletableFuture<EventualStore<String, String>> eventual(Environment node) {
    return EventualStore.open(node, ALONE, TEXT, TEXT, EventualOptions.in("e"));
  }

  private static ConsistentStore<String, String> store(Environment node) {
    return ConsistentStore.open(Raft.open(node), "store", List.of(node.self()), TEXT, TEXT);
  }

  private static LeaderElection election(Environment node) {
    return LeaderElection.open(Raft.open(node), "chief", List.of(A, B));
  }

  private static CompletableFuture<?> sharded(Environment node) {
    Raft raft = Raft.open(node);
    ShardedStore<String, String> store =
        ShardedStore.open(raft, "many", Coordination.open(raft, ALONE).item("many"), TEXT, TEXT);
    return store.form(ALONE, ShardOptions.forNodes(1), MINUTE).thenApply(formed -> store);
  }

  private static CheckpointStore checkpoints(Environment node) {
    return CheckpointStore.open(node, CheckpointOptions.in("checkpoints"));
  }

  private static MasterBuilder master(Environment node) {
    return TrainingMaster.builder(node, JOB, Optimizer.sgd(1)).initial(new float[1]);
  }

  private static TrainingWorker worker(Environment node) {
    return workers(node).master(B).open();
  }

  private static WorkerBuilder<Float> workers(Environment node) {
    return TrainingWorker.builder(node, JOB, (model, batch, sum, context) -> Loss.NONE, Job.ONES)
        .parameters(1);
  }

  private static ParameterStore tables(Environment node, int width) {
    return ParameterStore.open(
        node, JOB, ParameterOptions.of(ParameterTable.of("items", width)), () -> Optional.of(B));
  }

  private static TrainingMaster leadTables(Environment node) {
    return master(node).term(1).checkpoints(tables(node, 4).lead(1, checkpoints(node))).open();
  }
}
