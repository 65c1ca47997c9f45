package io.quorate.compatibility;

import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Dead letters that wait for an operator. */
final class ClusterLetters {
  private static final String REFUNDS = "refunds";
  private static final String LETTERS = DeadLetters.defaultTopicOf(REFUNDS);
  private static final int COUNT = 3;

  private ClusterLetters() {}

  static void write(MessageBus bus) throws InterruptedException {
    Services.await(bus.create(REFUNDS, TopicOptions.of(TopicKind.DURABLE)));
    Services.await(
        bus.subscribe(
            REFUNDS,
            SubscribeOptions.group("payout").acknowledgedByHand(),
            delivery -> delivery.reject("no account for " + delivery.message().text())));
    for (int i = 0; i < COUNT; i++) {
      Services.await(bus.publish(REFUNDS, Message.of("refund " + i)));
    }
    Components.await(() -> waiting(bus) == COUNT, "the rejected messages are no dead letters");
  }

  static void check(MessageBus bus) throws InterruptedException {
    Components.require(waiting(bus) == COUNT, "another number of dead letters is waiting");
    Map<String, String> reasons = new ConcurrentHashMap<>();
    Services.await(
        bus.subscribe(
            LETTERS,
            SubscribeOptions.defaults().withStart(StartPosition.EARLIEST),
            letter ->
                reasons.put(
                    letter.message().text(),
                    DeadLetterReason.of(letter.message()).orElseThrow().reason())));
    for (int i = 0; i < COUNT; i++) {
      String refund = "refund " + i;
      Components.await(
          () -> reasons.getOrDefault(refund, "").contains("no account for " + refund),
          "the dead letter of " + refund + " is lost");
    }
  }

  private static long waiting(MessageBus bus) {
    return DeadLetters.waiting(Services.await(bus.topics("**"))).getOrDefault(LETTERS, 0L);
  }
}
