package io.quorate.spring;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicOptions;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies changed settings of {@code quorate.topics} to existing topics. The cluster remembers each
 * value that a setting has had, and only a new value is applied. So a process with unchanged or
 * older settings undoes neither a newer release nor a call of {@link MessageBus#change}. The first
 * settings of a topic are only recorded, since they may be older than its options. A setting that
 * is not stated changes nothing, since another application may own the topic.
 *
 * <p>The record of a topic has one line {@code SETTING=VALUE} for each value.
 */
final class TopicSettingsReconciler {
  private static final Logger log = LoggerFactory.getLogger(TopicSettingsReconciler.class);

  /** The settings that an existing topic can change. Their names are stored. */
  enum Setting {
    MAX_MESSAGES(TopicProperties::maxMessages, options -> options.retention().maxMessages()),
    MAX_SIZE(TopicProperties::maxSize, options -> options.retention().maxBytes()),
    MAX_AGE(TopicProperties::maxAge, options -> options.retention().maxAge()),
    OVERFLOW(TopicProperties::overflow, TopicOptions::overflow),
    MAX_MESSAGE_SIZE(TopicProperties::maxMessageSize, TopicOptions::maxMessageBytes),
    MAX_DELIVERIES(TopicProperties::maxDeliveries, options -> options.redelivery().maxDeliveries()),
    DEAD_LETTER_TOPIC(
        TopicProperties::deadLetterTopic,
        options -> options.redelivery().deadLetterTopic().orElse(""));

    @SuppressWarnings("ImmutableEnumChecker") // The functions have no state.
    private final Function<TopicOptions, Object> value;

    @SuppressWarnings("ImmutableEnumChecker") // As above.
    private final Function<TopicProperties, Object> stated;

    Setting(Function<TopicProperties, Object> stated, Function<TopicOptions, Object> value) {
      this.stated = stated;
      this.value = value;
    }

    static List<Setting> statedIn(TopicProperties given) {
      return Stream.of(values()).filter(setting -> setting.stated.apply(given) != null).toList();
    }

    String lineOf(TopicOptions options) {
      return name() + "=" + value.apply(options);
    }
  }

  private final MessageBus bus;
  private final ConsistentStore<String, String> records;

  TopicSettingsReconciler(MessageBus bus, ConsistentStore<String, String> records) {
    this.bus = bus;
    this.records = records;
  }

  /** Applies the new values of {@code topic}, and then records them. May be repeated. */
  CompletableFuture<?> apply(TopicDeclaration topic) {
    return records
        .get(topic.name())
        .thenCompose(found -> {
          Optional<String> known = found.map(entry -> entry.value());
          if (known.isEmpty()) {
            return record(topic);
          }
          Set<String> lines = known.get().lines().collect(Collectors.toSet());
          List<Setting> changed =
              topic.stated().stream()
                  .filter(setting -> !lines.contains(setting.lineOf(topic.options())))
                  .toList();
          return changed.isEmpty() ? CompletableFuture.allOf() : change(topic, changed);
        });
  }

  private CompletableFuture<Void> change(TopicDeclaration topic, List<Setting> changed) {
    return bus.topics(topic.name())
        .thenCompose(found -> {
          if (found.isEmpty()) {
            return record(topic);
          }
          TopicOptions existing = found.getFirst().options();
          if (!topic.acceptsPartitionsOf(existing) && topic.conflictWith(existing).isPresent()) {
            // The creation fails the start, which must leave the topic as it is.
            return CompletableFuture.allOf();
          }
          TopicOptions wish = merge(existing, topic, changed);
          return bus.change(topic.name(), wish)
              .thenRun(() ->
                  log.info(
                      "quorate.topics changed a topic topic={} settings={}",
                      topic.name(),
                      changed.stream().map(setting -> setting.lineOf(wish)).toList()))
              .thenCompose(_ -> record(topic));
        });
  }

  private static TopicOptions merge(
      TopicOptions existing, TopicDeclaration topic, List<Setting> changed) {
    Function<Setting, TopicOptions> from =
        setting -> changed.contains(setting) ? topic.options() : existing;
    Retention retention =
        new Retention(
            from.apply(Setting.MAX_MESSAGES).retention().maxMessages(),
            from.apply(Setting.MAX_SIZE).retention().maxBytes(),
            from.apply(Setting.MAX_AGE).retention().maxAge(),
            existing.retention().compacted());
    Redelivery redelivery =
        new Redelivery(
            from.apply(Setting.MAX_DELIVERIES).redelivery().maxDeliveries(),
            existing.redelivery().ackTimeout(),
            existing.redelivery().maxUnsettled(),
            from.apply(Setting.DEAD_LETTER_TOPIC).redelivery().deadLetterTopic());
    try {
      return new TopicOptions(
          existing.kind(),
          existing.partitions(),
          retention,
          from.apply(Setting.OVERFLOW).overflow(),
          redelivery,
          changed.contains(Setting.MAX_MESSAGE_SIZE)
              ? topic.options().maxMessageBytes()
              : (int) Math.min(existing.maxMessageBytes(), retention.maxBytes()),
          existing.dedupWindow(),
          existing.maxProducers());
    } catch (IllegalArgumentException e) {
      throw new IllegalStateException(
          "%s does not fit the topic's other options: %s; state new values for both settings"
              .formatted(TopicDeclaration.keyOf(topic.name()), e.getMessage()),
          e);
    }
  }

  private CompletableFuture<Void> record(TopicDeclaration topic) {
    return records
        .update(
            topic.name(),
            known ->
                Stream.concat(
                        known.orElse("").lines(),
                        topic.stated().stream().map(setting -> setting.lineOf(topic.options())))
                    .distinct()
                    .collect(Collectors.joining("\n")))
        .thenAccept(_ -> {});
  }
}
