package io.quorate.consensus.topic;

import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.admin.ManagedGroupRegistry;
import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.FutureCombinators;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.BrokerCommand;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Responder;
import io.quorate.core.remote.Result;
import io.quorate.core.remote.WireFormat;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Keeps commands out of the log that a member does not support: the member would stop there, and
 * again after each restart. Members that support the commands of 0.2 announce this through a
 * separate service, which 0.1 does not have. For a member that is down, its last answer to this
 * process counts.
 */
final class TopicFeatureGate implements Responder<byte[], TopicFeatureGate.Support>, AutoCloseable {
  /** Supports changing and deleting topics. */
  private static final int CHANGES = 1;

  /** Supports messages with a later delivery time. */
  private static final int MESSAGES_FOR_LATER = 2;

  /** Reads snapshots that refer to files; they came with the same release. */
  private static final int FILE_SNAPSHOTS = MESSAGES_FOR_LATER;

  /** Supports the trimming of topics. */
  private static final int TRIMS = 3;

  /** Supports the restore of backups, and the moving of groups. */
  private static final int REPAIRS = 4;

  /** Supports restores that keep the sequences of messages; 4aa5a810 does not. */
  private static final int SEQUENCES = 5;

  /** Supports extra credits for small messages; 0f55ed9e does not. */
  private static final int READ_AHEAD = 6;

  /** Supports read-only subscriptions; they came with the same release. */
  private static final int READERS = READ_AHEAD;

  private static final String CLUSTER_GROUP = "quorate-topics";
  private static final Duration SHORT_PATIENCE = Duration.ofSeconds(1);

  private static final Duration PATIENCE = Duration.ofSeconds(5);

  private static final Protocol<byte[], Support> PROTOCOL =
      Protocol.control(
          WireFormat.BYTES, new WireFormat<>(Support::encode, Support::decode), PATIENCE);

  /**
   * The answer to an empty request: the level in one byte, then the wall time in eight. A member
   * without files appends the byte 1.
   */
  record Support(int level, OptionalLong wallMillis, boolean isInMemory) {
    byte[] encode() {
      ByteWriter out = new ByteWriter().int8(level).int64(wallMillis.orElseThrow());
      return (isInMemory ? out.bool(true) : out).toByteArray();
    }

    /** Earlier releases send the level alone, or nothing. */
    static Support decode(byte[] answer) {
      ByteReader in = new ByteReader(answer);
      return new Support(
          answer.length == 0 ? 0 : in.uint8(),
          in.remaining() >= Long.BYTES ? OptionalLong.of(in.int64()) : OptionalLong.empty(),
          in.remaining() > 0 && in.bool());
    }
  }

  private final NodeId self;
  private final Supplier<Configuration> members;
  private final Clock clock;
  private final PeerService<byte[], Support> peers;

  /** The level in the last answer of each member. */
  private final Map<NodeId, Integer> levels = new ConcurrentSkipListMap<>();

  /**
   * The members that have answered {@link #probe} since they last connected, or are being asked.
   */
  private final Set<NodeId> probed = new ConcurrentSkipListSet<>();

  /** The members whose last answer said that they keep no files. */
  private final Set<NodeId> inMemory = new ConcurrentSkipListSet<>();

  /** True for the topics of a cluster. Every release that opens them supports level 2. */
  private final BooleanSupplier isOfCluster;

  private final BooleanSupplier hasHadReaders;
  private final boolean isInMemory;

  TopicFeatureGate(
      Environment environment,
      RaftNode<?, ?, ?> node,
      BooleanSupplier hasHadReaders,
      boolean isInMemory) {
    this.isInMemory = isInMemory;
    this.hasHadReaders = hasHadReaders;
    this.self = environment.self();
    this.members = () -> node.status().configuration();
    this.isOfCluster =
        () ->
            node.group().equals(CLUSTER_GROUP)
                && ManagedGroupRegistry.of(environment).ownerOf(node).isPresent();
    this.clock = environment.clock();
    this.peers =
        PeerService.open(
            environment, "topics-" + node.group(), environment.eventLoop("topics"), PROTOCOL, this);
  }

  @Override
  public CompletableFuture<Support> answer(NodeId from, byte[] request) {
    if (!levels.containsKey(from)) {
      // The member may have opened its topics after the last probe.
      probed.remove(from);
    }
    return CompletableFuture.completedFuture(
        new Support(READ_AHEAD, OptionalLong.of(clock.wallMillis()), isInMemory));
  }

  @Override
  public void onConnected(NodeId peer) {
    // The member may have restarted with another release.
    probed.remove(peer);
  }

  /** Returns whether some release does not support {@code command}. */
  static boolean isNew(BrokerCommand command) {
    return levelOf(command) > 0;
  }

  /** Returns whether all members support {@code command} without being asked. */
  boolean isImplied(BrokerCommand command, int stateLevel) {
    return (stateLevel > 1 || isOfCluster.getAsBoolean()) && levelOf(command) <= MESSAGES_FOR_LATER;
  }

  private static int levelOf(BrokerCommand command) {
    if (command instanceof BrokerCommand.ReadAhead) {
      return READ_AHEAD;
    }
    if (command instanceof BrokerCommand.Load load && !load.sequences().isEmpty()) {
      return SEQUENCES;
    }
    if (command instanceof BrokerCommand.Load || command instanceof BrokerCommand.Seek) {
      return REPAIRS;
    }
    if (command instanceof BrokerCommand.Trim) {
      return TRIMS;
    }
    if (command instanceof BrokerCommand.Schedule || command instanceof BrokerCommand.Clock) {
      return MESSAGES_FOR_LATER;
    }
    return command instanceof BrokerCommand.Delete || command instanceof BrokerCommand.Change
        ? CHANGES
        : 0;
  }

  /**
   * Returns whether a node can be downgraded again once its log is truncated after {@code command}.
   */
  static boolean mayGoBackAfter(BrokerCommand command) {
    return levelOf(command) == CHANGES
        || levelOf(command) == TRIMS
        || command instanceof BrokerCommand.Seek;
  }

  private SortedSet<NodeId> others() {
    SortedSet<NodeId> others = members.get().members();
    others.remove(self);
    return others;
  }

  /** Returns whether all members are known to support read-only subscriptions. */
  boolean supportReaders() {
    return hasHadReaders.getAsBoolean()
        || !members.get().voters().isEmpty()
            && others().stream().allMatch(member -> levels.getOrDefault(member, 0) >= READERS);
  }

  /** Completes if all members read snapshots that refer to files; fails if one may not. */
  CompletableFuture<Void> confirmFileSnapshots() {
    return members.get().voters().isEmpty()
        ? CompletableFuture.failedFuture(new RefusedException("the members are not known yet"))
        : requireAll(FILE_SNAPSHOTS, true)
            .thenRun(
                () -> {
                  if (others().stream().anyMatch(inMemory::contains)) {
                    throw new RefusedException("these members keep no files: " + inMemory);
                  }
                });
  }

  /**
   * Learns the levels in advance: a subscription cannot wait for the answers, and a member may be
   * down later.
   */
  void probe() {
    for (NodeId member : others()) {
      if (probed.add(member)) {
        peers
            .ask(member, new byte[0], PATIENCE)
            .whenComplete(
                (result, never) -> {
                  note(member, result);
                  if (result instanceof Result.Unanswered) {
                    probed.remove(member);
                  }
                });
      }
    }
  }

  /** Completes if all members support {@code command}; fails with a refusal if one may not. */
  CompletableFuture<Void> requireAll(BrokerCommand command) {
    return requireAll(levelOf(command), true);
  }

  /**
   * Completes unless a member is known not to support restores. An emergency cannot wait for a
   * silent member: if its release is older, it stops at the restore until it is upgraded.
   */
  CompletableFuture<Void> requireRestores() {
    return requireAll(SEQUENCES, false);
  }

  private CompletableFuture<Void> requireAll(int level, boolean silentToo) {
    List<CompletableFuture<Void>> answers = new ArrayList<>();
    for (NodeId member : others()) {
      boolean confirmed = levels.getOrDefault(member, 0) >= level;
      answers.add(
          peers
              .ask(member, new byte[0], confirmed ? SHORT_PATIENCE : PATIENCE)
              .thenAccept(
                  result -> {
                    if (note(member, result) || silentToo) {
                      requireLevel(level, member, result);
                    }
                  }));
    }
    return FutureCombinators.all(answers);
  }

  /** Returns whether {@code result} shows the level of {@code member}. */
  private boolean note(NodeId member, Result<Support> result) {
    if (result instanceof Result.NotOpen) {
      levels.remove(member);
      return true;
    }
    if (result instanceof Result.Answered<Support> answered) {
      if (answered.value().isInMemory()) {
        inMemory.add(member);
      } else {
        inMemory.remove(member);
      }
      levels.put(member, answered.value().level());
    }
    return result.answer().isPresent();
  }

  private void requireLevel(int level, NodeId member, Result<Support> result) {
    if (levels.getOrDefault(member, 0) < level) {
      Throwable failure = result instanceof Result.Unanswered<?> its ? its.failure() : null;
      String why = failure == null ? "it runs an older release" : failure.getMessage();
      String what =
          switch (level) {
            case CHANGES -> "topics are changed and deleted";
            case MESSAGES_FOR_LATER -> "messages for later are accepted";
            case REPAIRS, SEQUENCES -> "topics are restored and groups are moved";
            case READ_AHEAD -> "subscribers read ahead";
            default -> "lower size limits take effect at once";
          };
      throw new RefusedException(
          what + " once all members support it; " + member + " has not confirmed it: " + why,
          failure);
    }
  }

  /**
   * The present wall clocks of this node and of the members that answer soon. Fails with a refusal
   * if no member answers although the group has other voters, since this node's clock may be wrong.
   */
  CompletableFuture<List<Long>> clocks() {
    return clocks(SHORT_PATIENCE)
        .thenCompose(
            clocks ->
                isUnconfirmed(clocks)
                    ? clocks(PATIENCE)
                    : CompletableFuture.completedFuture(clocks))
        .thenApply(
            clocks -> {
              if (isUnconfirmed(clocks)) {
                throw new RefusedException("none of " + others() + " has told its time");
              }
              return clocks;
            });
  }

  private boolean isUnconfirmed(List<Long> clocks) {
    return clocks.size() == 1
        && members.get().voters().stream().anyMatch(voter -> !voter.equals(self));
  }

  private CompletableFuture<List<Long>> clocks(Duration patience) {
    List<CompletableFuture<OptionalLong>> leads = new ArrayList<>();
    for (NodeId member : others()) {
      leads.add(peers.ask(member, new byte[0], patience).thenApply(this::leadMillis));
    }
    return FutureCombinators.all(leads)
        .thenApply(
            all -> {
              // Early answers have aged while a silent member was awaited.
              long nowMillis = monotonicMillis();
              List<Long> clocks = new ArrayList<>(List.of(clock.wallMillis()));
              leads.forEach(lead -> lead.join().ifPresent(ahead -> clocks.add(nowMillis + ahead)));
              return clocks;
            });
  }

  private long monotonicMillis() {
    return TimeUnit.NANOSECONDS.toMillis(clock.monotonicNanos());
  }

  /**
   * The least time by which the clock in an answer is ahead of the monotonic clock. This node's
   * wall clock may be set before all answers are there, which must not move the others.
   */
  private OptionalLong leadMillis(Result<Support> result) {
    OptionalLong its = result.answer().map(Support::wallMillis).orElse(OptionalLong.empty());
    return its.isPresent() ? OptionalLong.of(its.getAsLong() - monotonicMillis()) : its;
  }

  @Override
  public void close() {
    peers.close();
  }
}
