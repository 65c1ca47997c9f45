package io.quorate.examples.calls;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftClient;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.membership.Membership;
import io.quorate.core.membership.MembershipOptions;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Address;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.crdt.Merge;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.training.TrainingOptions;
import java.io.InputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** One simulated node, on which a test opens the components that it needs. */
final class Node implements AutoCloseable {
  static final NodeId SELF = NodeId.of("self");

  /** The name of each topic, shard, lock and view. */
  static final String NAME = "name";

  static final Duration LIMIT = Duration.ofMinutes(2);
  static final ShardOptions SHARDS = ShardOptions.forNodes(1).withReplicas(1).groupedBy('/');
  static final ParameterTable TABLE = ParameterTable.of("items", 1);
  static final TrainingOptions JOB = TrainingOptions.of("job", "v1", 1, 42);

  final Simulation simulation = Simulation.seeded(1);
  final Environment environment = simulation.environment(SELF);
  final MutableInputs inputs = new MutableInputs();

  private final Codec<byte[]> codec = inputs.codec();
  private Raft raft;
  private CheckpointStore checkpoints;
  private AutoCloseable newest;

  /** Answers each command and question with its own bytes. */
  static final class Echo implements StateMachine<byte[], byte[]> {
    @Override
    public byte[] apply(Applied at, byte[] command) {
      return command;
    }

    @Override
    public byte[] answer(byte[] question) {
      return question;
    }

    @Override
    public Frozen freeze() {
      return out -> {};
    }

    @Override
    public void restore(InputStream in) {
      // The machine has no state.
    }
  }

  /** Changes the inputs of the call that has returned {@code future}, and awaits the result. */
  <T> T await(CompletableFuture<T> future) {
    inputs.change();
    return simulation.await(future, LIMIT);
  }

  /** Makes {@code component} the {@link #newest} one. */
  <T extends AutoCloseable> T opened(T component) {
    newest = component;
    return component;
  }

  /** The component that was opened last. Closing it closes the objects that it has returned. */
  AutoCloseable newest() {
    return newest;
  }

  List<NodeId> members() {
    return inputs.list(List.of(SELF));
  }

  Raft raft() {
    if (raft == null) {
      raft = opened(Raft.open(environment));
      await(raft.ready());
    }
    return raft;
  }

  RaftNode<byte[], byte[], Echo> group() {
    RaftNode<byte[], byte[], Echo> group =
        raft().group("echo").members(members()).open(new Echo(), codec, codec);
    await(group.submit(inputs.array()));
    return opened(group);
  }

  /** A client on this node, whose group runs here too. */
  RaftClient<byte[], byte[]> client() {
    group();
    return opened(RaftClient.open(environment, "echo", members(), codec, codec));
  }

  ConsistentStore<byte[], byte[]> store() {
    ConsistentStore<byte[], byte[]> store =
        ConsistentStore.open(raft(), "store", members(), codec, codec);
    await(store.put(inputs.array(), inputs.array()));
    return opened(store);
  }

  Coordination coordination() {
    Coordination coordination = Coordination.open(raft(), members());
    await(coordination.ready());
    return opened(coordination);
  }

  ShardedStore<byte[], byte[]> shardedStore() {
    ShardedStore<byte[], byte[]> store =
        ShardedStore.open(raft(), "sharded", coordination().item("layout"), codec, codec);
    await(store.form(members(), SHARDS, LIMIT));
    await(store.put(inputs.array(), inputs.array()));
    return opened(store);
  }

  ReplicatedTopics topics() {
    ReplicatedTopics topics = ReplicatedTopics.open(raft(), "topics", members());
    await(topics.create(NAME, TopicOptions.of(TopicKind.DURABLE)));
    return opened(topics);
  }

  MessageBus bus() {
    Broker broker = Broker.openInMemory(environment, "broker");
    MessageBus bus = MessageBus.open(environment, broker, BusOptions.defaults());
    await(bus.create(NAME, TopicOptions.of(TopicKind.MEMORY)));
    return opened(bus);
  }

  QuorumStore<byte[], byte[]> quorumStore() {
    PlacementRegister register = PlacementRegister.on(coordination().item("placement"));
    await(register.form(Placement.everywhere(1, members())));
    QuorumStore<byte[], byte[]> store =
        await(QuorumStore.open(environment, register, codec, codec, QuorumOptions.in("quorum")));
    await(store.ready());
    await(store.put(inputs.array(), inputs.array()));
    return opened(store);
  }

  EventualStore<byte[], byte[]> eventualStore() {
    EventualOptions options = EventualOptions.in("eventual");
    EventualStore<byte[], byte[]> store =
        await(EventualStore.open(environment, members(), codec, codec, options));
    await(store.put(inputs.array(), inputs.array()));
    return opened(store);
  }

  MergingStore<byte[], byte[]> mergingStore() {
    EventualOptions options = EventualOptions.in("merging");
    Merge<byte[]> max = (a, b) -> Arrays.compare(a, b) < 0 ? b : a;
    MergingStore<byte[], byte[]> store =
        await(MergingStore.open(environment, members(), codec, codec, new byte[0], max, options));
    await(store.update(inputs.array(), (value, actor) -> new byte[] {1}));
    return opened(store);
  }

  CheckpointStore checkpoints() {
    if (checkpoints == null) {
      checkpoints = opened(CheckpointStore.open(environment, CheckpointOptions.in("checkpoints")));
    }
    return checkpoints;
  }

  CheckpointInfo savedCheckpoint() {
    Map<String, ShardSource> shards = Map.of(NAME, ShardSource.of(new byte[1]));
    return await(checkpoints().save(1, Map.of(), shards, SaveProgress.NONE));
  }

  /** The tables on {@code host}, which this node leads. */
  ParameterStore tables(Environment host) {
    ParameterOptions options = ParameterOptions.of(TABLE).withSlots(4).withMemoryBytes(1 << 20);
    return opened(ParameterStore.open(host, JOB, options, () -> Optional.of(SELF)));
  }

  Membership membership() {
    Address address = new Address(SELF.value(), 7_946);
    Membership membership =
        Membership.open(environment, MembershipOptions.of("test", address).withKey(new byte[32]));
    await(membership.ready());
    return opened(membership);
  }

  @Override
  public void close() {
    simulation.close();
  }
}
