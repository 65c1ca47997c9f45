package io.quorate.consensus.topic;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records levels in the log, from which on their rules apply. Every member supports the level of
 * 0.4.0, so any member records it at once. The leader records the level of this release when all
 * members have confirmed it. Thread-safe.
 */
final class LevelRecorder {
  private static final Logger log = LoggerFactory.getLogger(LevelRecorder.class);
  private static final BrokerCommand RECORD =
      new BrokerCommand.Upgrade(BrokerCommand.Upgrade.LEVEL);
  private static final BrokerCommand RECORD_LATEST =
      new BrokerCommand.Upgrade(BrokerCommand.Upgrade.RETRY_LEVEL);
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final RaftNode<TopicCommand, TopicResult, TopicMachine> node;
  private final Outbound outbound;

  /** True during a {@link #look}. */
  private final AtomicBoolean looking = new AtomicBoolean();

  /** True once the log is known to have the level of 0.4.0. */
  private volatile boolean isRecorded;

  /** True once the log is known to have the level of this release. */
  private volatile boolean isLatest;

  LevelRecorder(RaftNode<TopicCommand, TopicResult, TopicMachine> node, Outbound outbound) {
    this.node = node;
    this.outbound = outbound;
  }

  /** Records the levels that the log lacks, if the group has a leader. */
  void look(TopicFeatureGate members) {
    boolean leads = node.status().role() == Role.LEADER;
    if (isLatest || (isRecorded && !leads)) {
      return;
    }
    if (node.status().leader().isEmpty() || looking.getAndSet(true)) {
      return;
    }
    (isRecorded ? CompletableFuture.allOf() : recordFormer())
        .thenCompose(_ -> leads ? recordLatest(members) : CompletableFuture.allOf())
        .whenComplete((_, failure) -> {
          isLatest = leads && failure == null;
          note(failure);
          looking.set(false);
        });
  }

  private CompletableFuture<Void> recordFormer() {
    return node.read(machine -> machine.core().isUpgraded(), Read.LINEARIZABLE)
        .thenCompose(
            upgraded -> upgraded ? CompletableFuture.allOf() : submit(Outbound.NO_DEADLINE))
        .thenRun(() -> isRecorded = true);
  }

  /** The record has a deadline, since a member may be downgraded some time after its answer. */
  private CompletableFuture<Void> recordLatest(TopicFeatureGate members) {
    return node.read(machine -> machine.core().hasRetryLevel(), Read.LINEARIZABLE)
        .thenCompose(recorded ->
            recorded
                ? CompletableFuture.allOf()
                : members
                    .confirmLevel()
                    .thenCompose(_ -> outbound.submit(RECORD_LATEST, TIMEOUT))
                    .thenRun(() -> {}));
  }

  /** Queues the level in front of this node's next command, unless it is known to be recorded. */
  void precede(Duration timeout) {
    if (!isRecorded) {
      submit(timeout).whenComplete((done, failure) -> note(failure));
    }
  }

  private CompletableFuture<Void> submit(Duration timeout) {
    return outbound.submit(RECORD, timeout).thenRun(() -> {});
  }

  /** Notes the end of an attempt. The next {@link #look} repeats one that has failed. */
  private void note(Throwable failure) {
    if (failure == null) {
      isRecorded = true;
    } else {
      log.debug("level of the topics not recorded yet group={}", node.group(), failure);
    }
  }
}
