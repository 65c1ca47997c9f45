package io.quorate.consensus.topic;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the level of this release in the log, once every member supports it. Until then, all
 * replicas apply the rules of 0.3.0. Thread-safe.
 */
final class LevelRecorder {
  private static final Logger log = LoggerFactory.getLogger(LevelRecorder.class);
  private static final int LEVEL = BrokerCommand.Upgrade.LEVEL;

  private final RaftNode<TopicCommand, TopicResult, TopicMachine> node;
  private final RaftBroker broker;
  private final TopicFeatureGate members;

  /** True during an attempt, and after one has succeeded. */
  private final AtomicBoolean begun = new AtomicBoolean();

  LevelRecorder(
      RaftNode<TopicCommand, TopicResult, TopicMachine> node,
      RaftBroker broker,
      TopicFeatureGate members) {
    this.node = node;
    this.broker = broker;
    this.members = members;
  }

  /** Begins an attempt if this node leads. */
  void look() {
    if (begun.get() || node.status().role() != Role.LEADER || begun.getAndSet(true)) {
      return;
    }
    node.read(machine -> machine.core().isUpgraded(), Read.LINEARIZABLE)
        .thenCompose(upgraded -> upgraded ? CompletableFuture.allOf() : record())
        .whenComplete((done, failure) -> {
          if (failure != null) {
            log.debug("topics keep the rules of 0.3.0 for now group={}", node.group(), failure);
            begun.set(false);
          }
        });
  }

  private CompletableFuture<Void> record() {
    return members
        .requireAll(LEVEL, "the rules of 0.4.0 apply")
        .thenCompose(confirmed -> broker.submitNow(new BrokerCommand.Upgrade(LEVEL)))
        .thenRun(() -> log.info("topics upgraded group={} level={}", node.group(), LEVEL));
  }
}
