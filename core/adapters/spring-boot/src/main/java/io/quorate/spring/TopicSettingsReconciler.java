package io.quorate.spring;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.Registration;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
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
 * <p>A restore may give a topic the options of an archive, and then writes the key {@code
 * topic-restored/NAME}. The newest value of each setting then applies once more, unless it would
 * keep fewer messages: the archive's limit may be an operator's, and the restored messages may need
 * it.
 *
 * <p>The record {@code topic-settings/NAME} has one line {@code SETTING=VALUE} for each value, the
 * oldest first. A line {@code @VERSION SETTING=VALUE} says that a value has been compared with the
 * topic since the restore key got that version.
 */
final class TopicSettingsReconciler {
  private static final Logger log = LoggerFactory.getLogger(TopicSettingsReconciler.class);
  private static final String LOCK = "quorate-topic-settings";
  private static final Duration LOCK_TIMEOUT = Duration.ofSeconds(10);

  /** The key that a restore writes after those of its topics. */
  private static final String ALL_MARKED = "*";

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

  /**
   * The cluster's record of one topic.
   *
   * @param restore the version of the topic's restore key; empty if it was never restored
   */
  private record History(List<String> lines, Optional<Long> restore) {
    boolean isNew(String value) {
      return !lines.contains(value);
    }

    /**
     * Returns whether {@code value} is its setting's newest, and has not met the restored topic.
     */
    boolean isDue(String value) {
      String setting = value.substring(0, value.indexOf('=') + 1);
      Optional<String> newest =
          lines.reversed().stream().filter(line -> line.startsWith(setting)).findFirst();
      return newest.filter(value::equals).flatMap(this::markOf).filter(this::isNew).isPresent();
    }

    Optional<String> markOf(String value) {
      return restore.map(version -> "@" + version + " " + value);
    }

    boolean isMarkOfOtherRestore(String line) {
      return line.startsWith("@") && markOf("").filter(line::startsWith).isEmpty();
    }

    boolean applies(Setting setting, TopicDeclaration topic, TopicOptions existing) {
      String value = setting.lineOf(topic.options());
      return topic.stated().contains(setting)
          && (isNew(value) || (isDue(value) && overrides(setting, topic, existing)));
    }

    /** Returns whether a known value replaces that of a restored topic. */
    private boolean overrides(Setting setting, TopicDeclaration topic, TopicOptions restored) {
      TopicOptions stated = topic.options();
      Retention own = stated.retention();
      return switch (setting) {
        case MAX_MESSAGES -> own.maxMessages() > restored.retention().maxMessages();
        case MAX_SIZE -> own.maxBytes() > restored.retention().maxBytes();
        case MAX_AGE -> own.maxAge().compareTo(restored.retention().maxAge()) > 0;
        case OVERFLOW ->
            stated.overflow() == Overflow.REFUSE && restored.overflow() != Overflow.REFUSE;
        case MAX_MESSAGE_SIZE ->
            stated.maxMessageBytes() > restored.maxMessageBytes()
                && (stated.maxMessageBytes() <= restored.retention().maxBytes()
                    || applies(Setting.MAX_SIZE, topic, restored));
        case MAX_DELIVERIES ->
            stated.redelivery().maxDeliveries() > restored.redelivery().maxDeliveries();
        case DEAD_LETTER_TOPIC -> !setting.lineOf(stated).equals(setting.lineOf(restored));
      };
    }
  }

  private final MessageBus bus;
  private final Coordination coordination;
  private final ConsistentStore<String, String> records;
  private final ConsistentStore<String, String> restores;

  TopicSettingsReconciler(MessageBus bus, Coordination coordination) {
    this.bus = bus;
    this.coordination = coordination;
    this.records = view("topic-settings/");
    this.restores = view("topic-restored/");
  }

  private ConsistentStore<String, String> view(String prefix) {
    return coordination.all().view(Codec.STRING.encode(prefix), Codec.STRING, Codec.STRING);
  }

  /** Calls {@code listener} after each restore of topics, and whenever one may have been missed. */
  Registration watchRestores(Runnable listener) {
    return restores.watch(WatchOptions.key(ALL_MARKED), _ -> listener.run());
  }

  /** Identifies the latest restore of topics that has ended; 0 if there was none. */
  CompletableFuture<Long> lastRestore() {
    return restores.get(ALL_MARKED).thenApply(found -> found.map(Versioned::version).orElse(0L));
  }

  /** Applies the new or due values of {@code topic}, and then records them. May be repeated. */
  CompletableFuture<?> apply(TopicDeclaration topic) {
    return restores
        .get(topic.name())
        .thenCompose(mark ->
            records
                .get(topic.name())
                .thenCompose(found -> {
                  List<String> lines = found.map(Versioned::value).orElse("").lines().toList();
                  History history = new History(lines, mark.map(Versioned::version));
                  return found.isEmpty() ? record(topic, history) : apply(topic, history);
                }));
  }

  private CompletableFuture<Void> apply(TopicDeclaration topic, History history) {
    if (valuesOf(topic).anyMatch(history::isDue)) {
      // All processes react to a restore at once, and each change writes all options.
      return coordination.lock(LOCK).withLock(LOCK_TIMEOUT, _ -> change(topic, history));
    }
    return valuesOf(topic).anyMatch(history::isNew)
        ? change(topic, history)
        : CompletableFuture.allOf();
  }

  private static Stream<String> valuesOf(TopicDeclaration topic) {
    return topic.stated().stream().map(setting -> setting.lineOf(topic.options()));
  }

  private CompletableFuture<Void> change(TopicDeclaration topic, History history) {
    return bus.topics(topic.name())
        .thenCompose(found -> {
          if (found.isEmpty()) {
            return record(topic, history);
          }
          TopicOptions existing = found.getFirst().options();
          if (!topic.acceptsPartitionsOf(existing) && topic.conflictWith(existing).isPresent()) {
            // The creation fails the start, which must leave the topic as it is.
            return CompletableFuture.allOf();
          }
          List<Setting> changed =
              Stream.of(Setting.values())
                  .filter(setting -> history.applies(setting, topic, existing))
                  .toList();
          if (changed.isEmpty()) {
            return record(topic, history);
          }
          TopicOptions wish = merge(existing, topic, changed);
          return bus.change(topic.name(), wish)
              .thenRun(() ->
                  log.info(
                      "quorate.topics changed a topic topic={} settings={}",
                      topic.name(),
                      changed.stream().map(setting -> setting.lineOf(wish)).toList()))
              .thenCompose(_ -> record(topic, history));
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

  private CompletableFuture<Void> record(TopicDeclaration topic, History history) {
    List<String> added =
        Stream.concat(
                valuesOf(topic), valuesOf(topic).flatMap(value -> history.markOf(value).stream()))
            .toList();
    return records
        .update(
            topic.name(),
            known ->
                Stream.concat(known.orElse("").lines(), added.stream())
                    .filter(line -> !history.isMarkOfOtherRestore(line))
                    .distinct()
                    .collect(Collectors.joining("\n")))
        .thenAccept(_ -> {});
  }
}
