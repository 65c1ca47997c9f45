package io.quorate.consensus.topic;

import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Refuses topics whose largest message would not fit into a log entry. */
final class MessageSizeCheck {
  /** Maximum overhead of a command that carries a single message. */
  private static final int PUBLISH_BYTES = 512;

  private static final int DEFAULT_MESSAGE_BYTES =
      TopicOptions.of(TopicKind.DURABLE).maxMessageBytes();

  private final BrokerConnection broker;
  private final TopicsOptions options;

  MessageSizeCheck(BrokerConnection broker, TopicsOptions options) {
    this.broker = broker;
    this.options = options;
  }

  /**
   * Does {@code then} unless the log has no room for the largest message of {@code wish}. The
   * default size is no wish for large messages, and a topic that already has these options keeps
   * them.
   */
  CompletableFuture<List<Outcome>> requireRoom(
      String name, TopicOptions wish, Supplier<CompletableFuture<List<Outcome>>> then) {
    int most = options.maxCommandBytes() - PUBLISH_BYTES;
    if (wish.maxMessageBytes() <= Math.max(most, DEFAULT_MESSAGE_BYTES)) {
      return then.get();
    }
    return broker
        .topics(TopicPattern.of(name))
        .thenCompose(known ->
            known.stream().anyMatch(topic -> topic.options().equals(wish))
                ? then.get()
                : CompletableFuture.failedFuture(
                    new RefusedException(
                        "topic "
                            + name
                            + " for messages of "
                            + wish.maxMessageBytes()
                            + " bytes: the group takes at most "
                            + most
                            + ", see TopicsOptions.withMaxCommandBytes")));
  }
}
