package io.quorate.consensus.topic;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.InternalReplica;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.host.BrokerMemoryLimiter;
import io.quorate.core.pubsub.host.BrokerService;
import io.quorate.core.pubsub.host.GroupLagGauges;
import java.util.Collection;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A bus whose topics every node of a Raft group holds. What it acknowledges is on the disks of a
 * majority and survives the loss of any minority of nodes, and of power on all.
 *
 * <pre>{@code
 * MessageBus bus = ReplicatedTopics.open(raft, "updates", members);
 * bus.create("model.updated", TopicOptions.of(TopicKind.DURABLE).asCompacted());
 * bus.publish("model.updated", Message.of("v124").withKey("ranker"));
 * }</pre>
 *
 * <p>Publish and subscribe on any node of the group: commands are routed to the leader and tried
 * again when it changes; messages reach a subscriber from the replica beside it once they are
 * committed. Group positions, leases, redelivery, recognised producers and retention are part of
 * the replicated state and decided by log time, which stands still while there is no leader.
 *
 * <p>Safe for use by many threads.
 *
 * <p>Older messages move from the heap to files, and 256 MiB of the disk always stay free for the
 * log. An idle group frees the files of deleted messages within a minute if that frees much space.
 * If the sync of such a file fails, the member stops, and its next start restores the messages from
 * its log.
 *
 * <p>Once messages move to files, a replica writes a batch of 64 KiB or more only once, to a file
 * that the log and the topics share. This needs messages of mostly 256 bytes or more, and members
 * that all run 0.5.0. Such a batch waits for a second sync, so a disk whose syncs take more than 2
 * ms uses these files only while batches overlap. Messages are still copied if a partition's share
 * of the batches is too small to be read efficiently, or if other topics leave much of a file
 * unused.
 *
 * <p>Messages move to files beyond 64 MiB for all topics; compacted topics stay in the heap. After
 * {@code delete} or {@code change}, the next snapshot frees the files, and publishing resumes. On a
 * slow disk, publishing may wait for up to 10 s during a snapshot, and is then refused. {@code
 * TopicsOptions} can raise the size of a message to 2 MiB. In a {@code Cluster}, pass them to
 * {@code ClusterOptions.withTopics}.
 */
public final class ReplicatedTopics extends TopicsBus {
  private static final Logger log = LoggerFactory.getLogger(ReplicatedTopics.class);
  private static final long FREE_DISK_NANOS = TimeUnit.MINUTES.toNanos(1);

  private static final int MAX_BATCH = 1_024;
  private static final int MAX_BATCH_BYTES = 256 << 10;

  private static final int MAX_LARGE_BATCH = 4_096;

  /** The part of a log entry that a batch leaves free. */
  private static final int BATCH_OVERHEAD_BYTES = 112 << 10;

  /** A batch is copied several times, and takes at most this fraction of the memory for data. */
  private static final int PARTS_OF_BUDGET = 128;

  private final Environment environment;
  private final RaftNode<TopicCommand, TopicResult, TopicMachine> node;
  private final RaftBroker broker;

  private ReplicatedTopics(
      Environment environment,
      RaftNode<TopicCommand, TopicResult, TopicMachine> node,
      RaftBroker broker,
      BusOptions options) {
    super(environment, broker, options, node::ended);
    this.environment = environment;
    this.node = node;
    this.broker = broker;
  }

  /**
   * This node's part in the topics called {@code name}, with {@link TopicsOptions#defaults} and a
   * bus with {@link #busDefaults}, whose batches grow to 4,096 messages, and to 960 KiB if the log
   * and the heap allow it. Returns at once; messages that are published before there is a leader
   * wait for one.
   *
   * @param name of the Raft group; at most 40 characters
   * @param members the voters that the group begins with, the same on each of them; none for a node
   *     that is to be added later
   */
  public static ReplicatedTopics open(Raft raft, String name, Collection<NodeId> members) {
    return open(raft, name, members, TopicsOptions.defaults(), ReplicatedTopics::largeBatches);
  }

  /** As {@link #open(Raft, String, Collection)}, with options. */
  public static ReplicatedTopics open(
      Raft raft,
      String name,
      Collection<NodeId> members,
      TopicsOptions options,
      BusOptions busOptions) {
    return open(raft, name, members, options, replica -> busOptions);
  }

  /** Large batches cost less for each message, and a DEDUP topic sends one in a round trip. */
  private static BusOptions largeBatches(InternalReplica<?, ?> replica) {
    int entryBytes =
        Math.min(replica.maxCommandBytes(), TopicsOptions.defaults().maxCommandBytes());
    long heapBytes = MemoryBudget.of(replica.environment()).limitBytes() / PARTS_OF_BUDGET;
    long bytes = Math.min(entryBytes - BATCH_OVERHEAD_BYTES, heapBytes);
    return busDefaults().withBatch(MAX_LARGE_BATCH, (int) Math.max(MAX_BATCH_BYTES, bytes));
  }

  private static ReplicatedTopics open(
      Raft raft,
      String name,
      Collection<NodeId> members,
      TopicsOptions options,
      Function<InternalReplica<?, ?>, BusOptions> busOptions) {
    Environment environment = raft.environment();
    Listeners listeners = new Listeners();
    Executor executor = environment.blockingExecutor(Text.nameOfPath(name) + "-messages");
    TopicMachine machine =
        new TopicMachine(listeners, Optional.of(executor), options.onDisk());
    RaftNode<TopicCommand, TopicResult, TopicMachine> node =
        raft.group(name)
            .members(members)
            .open(machine, TopicCommand.CODEC, TopicResult.CODEC);
    InternalReplica<TopicCommand, TopicResult> replica = machine.replica();
    Outbound outbound =
        Outbound.of(environment, name, options, replica::submit, replica::windowBytes);
    environment
        .metrics()
        .describe("topics_queued_bytes", "Commands of this node that are not in the log yet.");
    environment
        .metrics()
        .gauge("topics_queued_bytes", outbound::queuedBytes, "group", name);
    GroupLagGauges lags = new GroupLagGauges(environment.metrics(), name);
    TopicFeatureGate releases =
        new TopicFeatureGate(environment, node, replica.files().isEmpty());
    machine.fileSnapshots().consult(releases);
    RaftBroker broker =
        new RaftBroker(
            node,
            outbound,
            listeners,
            releases,
            new BrokerMemoryLimiter(environment, "messages on their way", true),
            SubscriptionCreditLimiter.of(environment),
            new ExtraCreditRequester(environment),
            () -> {
              machine.close();
              lags.close();
              environment.metrics().remove("topics_queued_bytes", "group", name);
            });
    BrokerService host = RemoteBrokerClient.host(environment, name, broker);
    broker.offer(host, new SessionFeed(environment, name, node, broker, host.sessions()));
    machine.serve(host.sessions());
    Scope scope = new Scope(environment.eventLoop("topics"), environment.clock(), "topics " + name);
    SessionExpiry expiry = new SessionExpiry(environment, node, broker);
    repeat(
        scope,
        SessionExpiry.LOOK_NANOS,
        broker,
        () -> {
          // Learners may be many, so they do not probe.
          if (node.status().configuration().voters().contains(environment.self())) {
            releases.probe();
          }
          broker.level().look(releases);
          host.sessions().expectReaders();
          return expiry.look();
        });
    // As this replica sees them: others may be ahead of it.
    repeat(
        scope,
        GroupLagGauges.INTERVAL_NANOS,
        broker,
        () ->
            node.read(
                each -> {
                  lags.tell(each.core());
                  return lags;
                },
                Read.LOCAL));
    repeat(scope, FREE_DISK_NANOS, broker, () -> freeDisk(node));
    machine
        .replica()
        .closeWithGroup(
            Admin.of(environment)
                .register("topics", name, new TopicOperations(new TopicAdminClient(environment, node, broker))));
    return new ReplicatedTopics(environment, node, broker, busOptions.apply(machine.replica()));
  }

  /**
   * The topics called {@code name} for a process outside of their group, with {@link #busDefaults}.
   * The bus receives messages from one member, and within two seconds from another if that member
   * dies or pauses. Subscribers keep the deliveries that they have in hand, and each message is
   * published once.
   *
   * @param members some members of the group: as many as may be down at a time, and one; this
   *     node's transport must know where they are
   * @throws IllegalStateException if {@code environment} has an open bus for these topics: share
   *     that bus, which is thread-safe
   */
  public static MessageBus remote(
      Environment environment, String name, Collection<NodeId> members) {
    return remote(environment, name, members, busDefaults());
  }

  /** As {@link #remote(Environment, String, Collection)}, with options. */
  public static MessageBus remote(
      Environment environment, String name, Collection<NodeId> members, BusOptions options) {
    RemoteBrokerClient broker = new RemoteBrokerClient(environment, name, members, options.timeout());
    return new TopicsBus(
        environment, broker, options, () -> ReplyFuture.ofEnd(environment, broker.released()));
  }

  /** Runs {@code task} with pauses of {@code pauseNanos}, until {@code broker} has ended. */
  private static void repeat(
      Scope scope, long pauseNanos, RaftBroker broker, Supplier<CompletableFuture<?>> task) {
    scope.later(
        pauseNanos,
        () -> {
          if (!broker.hasEnded()) {
            task.get().whenComplete((done, failure) -> repeat(scope, pauseNanos, broker, task));
          }
        });
  }

  /** Only a snapshot frees the files of deleted messages, and a quiet group takes none. */
  private static CompletableFuture<Void> freeDisk(
      RaftNode<TopicCommand, TopicResult, TopicMachine> node) {
    return node.read(TopicMachine::wantsSnapshot, Read.LOCAL)
        .thenCompose(wanted -> wanted ? node.snapshot() : CompletableFuture.completedFuture(null));
  }

  /**
   * {@link BusOptions#defaults} with batches of 1,024 messages and 256 KiB, so that a batch fits
   * into a log entry however its text is encoded.
   */
  public static BusOptions busDefaults() {
    return BusOptions.defaults().withBatch(MAX_BATCH, MAX_BATCH_BYTES);
  }

  /** One more bus on this node's replica, to be closed by the caller; its name must be its own. */
  public MessageBus bus(BusOptions options) {
    return MessageBus.open(environment, broker, options);
  }

  /** The broker underneath, for buses of nodes that are not in the group. */
  public Broker broker() {
    return broker;
  }

  /** The group underneath, for its status, its members and its snapshots. */
  public RaftNode<?, ?, ?> node() {
    return node;
  }
}
