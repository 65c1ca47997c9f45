package io.quorate.consensus.topic;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BrokerCommand;
import io.quorate.core.pubsub.BrokerCore;
import io.quorate.core.pubsub.Outcome;
import io.quorate.core.pubsub.Refusal;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import java.util.List;
import java.util.OptionalInt;

/** Reads and changes topics for an operator. All methods block, as do the operator's streams. */
record TopicPages(RaftNode<TopicCommand, TopicResult, TopicMachine> node, Broker broker) {
  private static final int PAGE_BYTES = 128 << 10;

  /** The present status of the topics that match {@code pattern}. */
  List<TopicStatus> status(String pattern) {
    return broker.topics(TopicPattern.of(pattern)).join();
  }

  /** As {@link BrokerCore#read}. */
  List<BrokerCore.Item> page(String topic, OptionalInt partition, long from) {
    return node.read(machine -> machine.core().read(topic, partition, from, PAGE_BYTES), Read.LOCAL)
        .join();
  }

  /** Runs {@code command}, and throws if a part of it is refused. */
  void submit(BrokerCommand command) {
    for (Outcome outcome : broker.submit(command).join()) {
      // The options with which the application has created a topic take precedence.
      if (outcome instanceof Outcome.Refused refused
          && !(command instanceof BrokerCommand.Create
              && refused.refusal().code() == Refusal.Code.OTHER_OPTIONS)) {
        throw new RefusedException(refused.refusal().text());
      }
    }
  }
}
