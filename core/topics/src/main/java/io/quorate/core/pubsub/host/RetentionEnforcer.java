package io.quorate.core.pubsub.host;

import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies lowered size limits of a topic at once. A {@link BrokerCommand.Change} alone leaves that
 * to the next message, which a full disk refuses.
 */
public final class RetentionEnforcer {
  private static final Logger log = LoggerFactory.getLogger(RetentionEnforcer.class);

  private RetentionEnforcer() {}

  /** Trims {@code topic} if it exceeds its new limits; returns the outcomes of the change. */
  public static CompletableFuture<List<Outcome>> enforce(
      BrokerConnection broker, String topic, List<Outcome> changed) {
    if (changed.get(0) != Outcome.DONE) {
      return CompletableFuture.completedFuture(changed);
    }
    return broker
        .topics(TopicPattern.of(topic))
        .thenCompose(found ->
            found.stream().anyMatch(RetentionEnforcer::exceedsLimits)
                ? broker.submit(new BrokerCommand.Trim(topic))
                : CompletableFuture.completedFuture(changed))
        .handle((trimmed, failure) -> {
          if (failure != null) {
            log.warn("lower limits take effect with the next message topic={}", topic, failure);
          }
          return changed;
        });
  }

  private static boolean exceedsLimits(TopicStatus topic) {
    Retention limits = topic.options().retention();
    return topic.partitions().stream()
        .anyMatch(
            each -> each.messages() > limits.maxMessages() || each.bytes() > limits.maxBytes());
  }
}
