package io.quorate.consensus.topic;

import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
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
import java.util.function.Supplier;

/**
 * Exchanges the level, the wall time and the kind of storage among the members of the topics. For a
 * member that is down, its last answer about the storage counts.
 */
final class TopicFeatureGate implements Responder<byte[], TopicFeatureGate.Support>, AutoCloseable {
  private static final int LEVEL = BrokerCommand.Upgrade.RETRY_LEVEL;

  private static final Duration SHORT_TIMEOUT = Duration.ofSeconds(1);

  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private static final Protocol<byte[], Support> PROTOCOL =
      Protocol.control(
          WireFormat.BYTES, new WireFormat<>(Support::encode, Support::decode), TIMEOUT);

  /**
   * The answer to an empty request: the level in one byte, then the wall time in eight. A member
   * without files appends the byte 1.
   */
  record Support(int level, long wallMillis, boolean isInMemory) {
    byte[] encode() {
      ByteWriter out = new ByteWriter().int8(level).int64(wallMillis);
      return (isInMemory ? out.bool(true) : out).toByteArray();
    }

    static Support decode(byte[] answer) {
      ByteReader in = new ByteReader(answer);
      return new Support(in.uint8(), in.int64(), in.remaining() > 0 && in.bool());
    }
  }

  private final NodeId self;
  private final Supplier<Configuration> members;
  private final Clock clock;
  private final PeerService<byte[], Support> peers;

  /** Whether each member keeps files, by its last answer. */
  private final Map<NodeId, Boolean> keepsFiles = new ConcurrentSkipListMap<>();

  /**
   * The members that have answered {@link #probe} since they last connected, or are being asked.
   */
  private final Set<NodeId> probed = new ConcurrentSkipListSet<>();

  private final boolean isInMemory;

  TopicFeatureGate(Environment environment, RaftNode<?, ?, ?> node, boolean isInMemory) {
    this.isInMemory = isInMemory;
    this.self = environment.self();
    this.members = () -> node.status().configuration();
    this.clock = environment.clock();
    this.peers =
        PeerService.open(
            environment, "topics-" + node.group(), environment.eventLoop("topics"), PROTOCOL, this);
  }

  @Override
  public CompletableFuture<Support> answer(NodeId from, byte[] request) {
    if (!keepsFiles.containsKey(from)) {
      // The member may have opened its topics after the last probe.
      probed.remove(from);
    }
    return CompletableFuture.completedFuture(new Support(LEVEL, clock.wallMillis(), isInMemory));
  }

  @Override
  public void onConnected(NodeId peer) {
    // The member may have restarted with other options.
    probed.remove(peer);
  }

  private SortedSet<NodeId> others() {
    SortedSet<NodeId> others = members.get().members();
    others.remove(self);
    return others;
  }

  /** Completes if all members answer now that they support the level of this release. */
  CompletableFuture<Void> confirmLevel() {
    return members.get().voters().isEmpty()
        ? CompletableFuture.failedFuture(new RefusedException("the members are not known yet"))
        : FutureCombinators.each(others(), this::confirmLevel);
  }

  private CompletableFuture<Void> confirmLevel(NodeId member) {
    return peers
        .ask(member, new byte[0], TIMEOUT)
        .thenAccept(result -> {
          if (result.answer().stream().noneMatch(support -> support.level() >= LEVEL)) {
            throw new RefusedException(member + " has not confirmed level " + LEVEL);
          }
        });
  }

  /** Completes if all members read snapshots that refer to files; fails if one may not. */
  CompletableFuture<Void> confirmFileSnapshots() {
    return members.get().voters().isEmpty()
        ? CompletableFuture.failedFuture(new RefusedException("the members are not known yet"))
        : FutureCombinators.each(others(), this::confirmFiles);
  }

  private CompletableFuture<Void> confirmFiles(NodeId member) {
    return peers
        .ask(member, new byte[0], keepsFiles.containsKey(member) ? SHORT_TIMEOUT : TIMEOUT)
        .thenAccept(result -> {
          note(member, result);
          if (!keepsFiles.getOrDefault(member, false)) {
            throw new RefusedException(member + " has not confirmed that it keeps files");
          }
        });
  }

  /** Collects the answers in advance, since a member may be down later. */
  void probe() {
    for (NodeId member : others()) {
      if (probed.add(member)) {
        peers
            .ask(member, new byte[0], TIMEOUT)
            .whenComplete((result, never) -> {
              note(member, result);
              if (result instanceof Result.Unanswered) {
                probed.remove(member);
              }
            });
      }
    }
  }

  private void note(NodeId member, Result<Support> result) {
    if (result instanceof Result.NotOpen) {
      keepsFiles.remove(member);
    } else if (result instanceof Result.Answered<Support>(Support support)) {
      keepsFiles.put(member, !support.isInMemory());
    }
  }

  /**
   * The present wall clocks of this node and of the members that answer soon. Fails with a refusal
   * if no member answers although the group has other voters, since this node's clock may be wrong.
   */
  CompletableFuture<List<Long>> clocks() {
    return clocks(SHORT_TIMEOUT)
        .thenCompose(clocks ->
            isUnconfirmed(clocks) ? clocks(TIMEOUT) : CompletableFuture.completedFuture(clocks))
        .thenApply(clocks -> {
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

  private CompletableFuture<List<Long>> clocks(Duration timeout) {
    List<CompletableFuture<OptionalLong>> leads = new ArrayList<>();
    for (NodeId member : others()) {
      leads.add(peers.ask(member, new byte[0], timeout).thenApply(this::leadMillis));
    }
    return FutureCombinators.all(leads)
        .thenApply(all -> {
          // Early answers have aged while an unreachable member was awaited.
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
    return result.answer().stream()
        .mapToLong(support -> support.wallMillis() - monotonicMillis())
        .findFirst();
  }

  @Override
  public void close() {
    peers.close();
  }
}
