package io.quorate.consensus.topic;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the level of this release in the log. It marks the place in an older log from which the
 * present rules apply, such as the extension of a delivery. Any member may do so, since a leader of
 * 0.4.0 waits until all members have answered. Thread-safe.
 */
final class LevelRecorder {
  private static final Logger log = LoggerFactory.getLogger(LevelRecorder.class);
  private static final BrokerCommand RECORD =
      new BrokerCommand.Upgrade(BrokerCommand.Upgrade.LEVEL);

  private final RaftNode<TopicCommand, TopicResult, TopicMachine> node;
  private final Outbound outbound;

  /** True during a {@link #look}. */
  private final AtomicBoolean looking = new AtomicBoolean();

  private volatile boolean isRecorded;

  LevelRecorder(RaftNode<TopicCommand, TopicResult, TopicMachine> node, Outbound outbound) {
    this.node = node;
    this.outbound = outbound;
  }

  /** Records the level if the group has a leader, and its log lacks the level. */
  void look() {
    if (isRecorded || node.status().leader().isEmpty() || looking.getAndSet(true)) {
      return;
    }
    node.read(machine -> machine.core().isUpgraded(), Read.LINEARIZABLE)
        .thenCompose(
            upgraded -> upgraded ? CompletableFuture.allOf() : submit(Outbound.NO_DEADLINE))
        .whenComplete((done, failure) -> {
          note(failure);
          looking.set(false);
        });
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
