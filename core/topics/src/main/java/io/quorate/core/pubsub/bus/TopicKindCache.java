package io.quorate.core.pubsub.bus;

import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import java.util.SortedMap;
import java.util.TreeMap;

/** The kinds of the topics that a bus has created or published to. Owned by the bus's loop. */
final class TopicKindCache {
  private static final int MAX_KINDS = 10_000;

  private final BrokerBus bus;
  private final SortedMap<String, TopicKind> kinds = new TreeMap<>();

  TopicKindCache(BrokerBus bus) {
    this.bus = bus;
  }

  /** Returns whether {@code topic} is known to be a DEDUP topic. */
  boolean isDedup(String topic) {
    return kinds.get(topic) == TopicKind.DEDUP;
  }

  /** Returns whether {@code topic} is a DEDUP topic, or its kind is unknown. */
  boolean mayBeDedup(String topic) {
    return kinds.getOrDefault(topic, TopicKind.DEDUP) == TopicKind.DEDUP;
  }

  /** Asks the broker for the kind of {@code topic}, unless that is known. */
  void learn(String topic) {
    if (kinds.containsKey(topic)) {
      return;
    }
    bus.submit(new BrokerCommand.Describe(topic))
        .whenComplete((outcomes, failure) -> {
          if (failure == null && outcomes.get(0) instanceof Outcome.Described described) {
            put(topic, described.options().kind());
          }
        });
  }

  void put(String topic, TopicKind kind) {
    if (kinds.size() >= MAX_KINDS) {
      kinds.clear();
    }
    kinds.put(topic, kind);
  }

  void remove(String topic) {
    kinds.remove(topic);
  }
}
