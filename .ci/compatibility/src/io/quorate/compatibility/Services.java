package io.quorate.compatibility;

import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.crdt.OrSet;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.local.LocalOptions;
import io.quorate.replication.quorum.MoveOptions;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * All services that store data on a node, opened as a program of the release opens them: only API
 * of the release is used. Logs and segments are small, so that snapshots and new files are
 * frequent.
 */
final class Services implements AutoCloseable {
  /**
   * Time limit for events that must happen, however busy the machine is; configurable for a control
   * that is expected to fail.
   */
  static final Duration PATIENCE = Duration.ofSeconds(Long.getLong("patience", 90));

  static final String TOPIC = "news";
  private static final int SEGMENT_BYTES = 64 << 10;

  final Environment environment;
  final Raft raft;
  final ConsistentStore<String, String> strong;
  final LeaderElection election;
  final ReplicatedTopics topics;
  final QuorumStore<String, String> quorum;
  final EventualStore<String, String> eventual;
  final MergingStore<String, OrSet<String>> merging;
  final CheckpointStore checkpoints;
  final PlacementRegister placements;
  private final ConsistentStore<String, byte[]> register;

  /**
   * Opens all services; a majority of the other nodes must do so at the same time.
   *
   * @param members all nodes, each a voter and a replica of every key
   */
  Services(Environment environment, Collection<NodeId> members, MoveOptions moves) {
    this.environment = environment;
    raft =
        Raft.open(
            environment,
            RaftOptions.defaults().withOperationTimeout(PATIENCE).withSnapshotLogBytes(96 << 10));
    strong = ConsistentStore.open(raft, "strong", members, Codec.STRING, Codec.STRING);
    register = ConsistentStore.open(raft, "register", members, Codec.STRING, Codec.BYTES);
    election = LeaderElection.open(raft, "trainer", members);
    topics =
        ReplicatedTopics.open(
            raft,
            "topics",
            members,
            TopicsOptions.defaults(),
            ReplicatedTopics.busDefaults().withTimeout(PATIENCE));
    checkpoints =
        CheckpointStore.open(
            environment,
            CheckpointOptions.in("checkpoints")
                .withPeers(
                    members.stream().filter(peer -> !peer.equals(environment.self())).toList(), 2));
    placements = new StorePlacementRegister(register, "placement");
    placements.form(placement(members));
    CompletableFuture<QuorumStore<String, String>> quorumOpens =
        quorum(environment, placements, moves);
    CompletableFuture<EventualStore<String, String>> eventualOpens =
        EventualStore.open(
            environment,
            members,
            Codec.STRING,
            Codec.STRING,
            EventualOptions.in("eventual").withLocal(small("eventual")));
    CompletableFuture<MergingStore<String, OrSet<String>>> mergingOpens =
        MergingStore.open(
            environment,
            members,
            Codec.STRING,
            OrSet.codec(Codec.STRING),
            OrSet.empty(),
            OrSet::merge,
            EventualOptions.in("merging").withLocal(small("merging")));
    quorum = await(quorumOpens);
    eventual = await(eventualOpens);
    merging = await(mergingOpens);
  }

  /** This node's part of the quorum store. */
  static CompletableFuture<QuorumStore<String, String>> quorum(
      Environment environment, PlacementRegister placements, MoveOptions moves) {
    return QuorumStore.open(
        environment,
        placements,
        Codec.STRING,
        Codec.STRING,
        QuorumOptions.in("quorum").withLocal(small("quorum/cells")).withMoves(moves));
  }

  /** Waits up to {@link #PATIENCE}; throws the failure of the future. */
  static <T> T await(CompletableFuture<T> future) {
    return future.orTimeout(PATIENCE.toMillis(), TimeUnit.MILLISECONDS).join();
  }

  private static LocalOptions small(String directory) {
    return LocalOptions.in(directory)
        .withSegmentBytes(SEGMENT_BYTES)
        .withSnapshotEveryBytes(SEGMENT_BYTES);
  }

  private static Placement placement(Collection<NodeId> nodes) {
    return Placement.of(
        ConsistentHashRing.of(
            Member.all(nodes, NodeId::value), RingOptions.defaults().withReplicas(nodes.size())));
  }

  /** Shuts down in the order that the release requires. */
  @Override
  public void close() {
    await(quorum.shutdown());
    await(eventual.shutdown());
    await(merging.shutdown());
    checkpoints.close();
    topics.close();
    election.close();
    register.close();
    strong.close();
    raft.close();
    environment.close();
  }
}
