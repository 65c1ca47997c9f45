package io.quorate.spring;

import static java.util.Objects.requireNonNullElse;

import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.StreamSupport;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.convert.ConverterNotFoundException;
import org.springframework.core.env.Environment;
import org.springframework.util.StringUtils;

/**
 * One valid topic of {@code quorate.topics}.
 *
 * @param codec the name of the bean that encodes its values
 * @param statesPartitions false if an existing topic may have any number of partitions
 * @param stated the settings that have a value, among those that an existing topic can change
 */
record TopicDeclaration(
    String name,
    TopicOptions options,
    Optional<String> codec,
    boolean statesPartitions,
    List<TopicSettingsReconciler.Setting> stated) {
  static final String PREFIX = "quorate.topics";

  private static final TopicProperties DEFAULTS =
      new TopicProperties(null, null, null, null, null, null, null, null, null, null, null);

  /** Returns the topics by name, or throws an exception that names the wrong key. */
  static SortedMap<String, TopicDeclaration> bind(Environment settings) {
    Map<String, TopicProperties> given =
        Binder.get(settings)
            .bind(
                PREFIX,
                Bindable.mapOf(String.class, TopicProperties.class),
                new PlainValueHandler(settings))
            .orElse(Map.of());
    SortedMap<String, TopicDeclaration> topics = new TreeMap<>();
    SettingsChecker.withoutAliases(given).forEach((name, its) -> topics.put(name, of(name, its)));
    return topics;
  }

  private static TopicDeclaration of(String name, TopicProperties given) {
    try {
      if (name.equals(given.deadLetterTopic())) {
        throw new IllegalArgumentException("dead-letter-topic must be another topic, was " + name);
      }
      return new TopicDeclaration(
          TopicPattern.requireTopic(name),
          optionsOf(given),
          text(given.codec()),
          given.partitions() != null,
          TopicSettingsReconciler.Setting.statedIn(given));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(keyOf(name) + ": " + e.getMessage(), e);
    }
  }

  private static TopicOptions optionsOf(TopicProperties given) {
    TopicOptions usual = TopicOptions.of(requireNonNullElse(given.kind(), TopicKind.DURABLE));
    Retention retention =
        new Retention(
            requireNonNullElse(given.maxMessages(), usual.retention().maxMessages()),
            given.maxSize() == null ? usual.retention().maxBytes() : given.maxSize().toBytes(),
            requireNonNullElse(given.maxAge(), usual.retention().maxAge()),
            Boolean.TRUE.equals(given.compacted()));
    Redelivery redelivery =
        usual
            .redelivery()
            .withMaxDeliveries(
                requireNonNullElse(given.maxDeliveries(), usual.redelivery().maxDeliveries()));
    long messageBytes =
        given.maxMessageSize() == null
            ? Math.min(usual.maxMessageBytes(), retention.maxBytes())
            : given.maxMessageSize().toBytes();
    if (messageBytes < 1 || messageBytes > Math.min(1 << 30, retention.maxBytes())) {
      throw new IllegalArgumentException(
          "max-message-size must be at least 1B, and at most max-size and 1GB, was "
              + given.maxMessageSize());
    }
    return new TopicOptions(
        usual.kind(),
        requireNonNullElse(given.partitions(), usual.partitions()),
        retention,
        requireNonNullElse(given.overflow(), usual.overflow()),
        text(given.deadLetterTopic()).map(redelivery::withDeadLetterTopic).orElse(redelivery),
        (int) messageBytes,
        usual.dedupWindow(),
        usual.maxProducers());
  }

  private static Optional<String> text(String value) {
    return Optional.ofNullable(value).filter(StringUtils::hasText);
  }

  /** Returns the key of a topic's settings. Spring needs brackets around a name with dots. */
  static String keyOf(String topic) {
    return PREFIX + (topic.matches("[\\w-]+") ? "." + topic : "[" + topic + "]");
  }

  /** Returns whether {@code existing} differs only in partitions that the settings leave open. */
  boolean acceptsPartitionsOf(TopicOptions existing) {
    return !statesPartitions
        && existing.partitions() != options.partitions()
        && conflictWith(existing.withPartitions(options.partitions())).isEmpty();
  }

  /** Describes the options of an {@code existing} topic that differ, and can never change. */
  Optional<String> conflictWith(TopicOptions existing) {
    return fixedPart(existing).equals(fixedPart(options))
        ? Optional.empty()
        : Optional.of(
            "%s has %s, but the topic exists with %s; state those values, or use a new topic"
                .formatted(keyOf(name), fixedPart(options), fixedPart(existing)));
  }

  private static String fixedPart(TopicOptions options) {
    return "{kind: %s, partitions: %d, compacted: %b}"
        .formatted(options.kind(), options.partitions(), options.retention().compacted());
  }

  /** Handles a name that has a plain value instead of settings. YAML's {@code orders:} is empty. */
  private static final class PlainValueHandler extends AbstractBindHandler {
    private final Environment settings;

    PlainValueHandler(Environment settings) {
      super(SettingsChecker.unitsRequired(settings));
      this.settings = settings;
    }

    /** Spring binds an empty variable, such as {@code QUORATE_TOPICS_PREFIX}, to empty settings. */
    @Override
    public Object onSuccess(
        ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) {
      return DEFAULTS.equals(result) && !isInFile(name)
          ? null
          : super.onSuccess(name, target, context, result);
    }

    @Override
    public Object onFailure(
        ConfigurationPropertyName name, Bindable<?> target, BindContext context, Exception error)
        throws Exception {
      boolean isRoot = name.toString().equals(PREFIX);
      if (!(error instanceof ConverterNotFoundException)
          || !(isRoot || target.getType().toClass() == TopicProperties.class)) {
        throw error;
      }
      if (!isInFile(name)) {
        // Kubernetes sets QUORATE_TOPICS_PORT for a service of that name.
        return null;
      }
      String value = Binder.get(settings).bind(name, Bindable.of(String.class)).orElse("");
      if (!value.isBlank()) {
        throw new IllegalArgumentException(
            "%s must have settings, such as %s.kind: durable, was %s".formatted(name, name, value));
      }
      return isRoot ? null : DEFAULTS;
    }

    private boolean isInFile(ConfigurationPropertyName name) {
      return StreamSupport.stream(ConfigurationPropertySources.get(settings).spliterator(), false)
          .filter(SettingsChecker::isChecked)
          .anyMatch(source -> source.getConfigurationProperty(name) != null);
    }
  }
}
