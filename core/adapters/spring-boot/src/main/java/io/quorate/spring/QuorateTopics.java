package io.quorate.spring;

import io.micrometer.observation.ObservationRegistry;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TypedTopic;
import java.lang.reflect.Type;
import java.util.Collection;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.ParameterizedTypeReference;
import org.springframework.core.ResolvableType;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

/**
 * The topics declared in {@code quorate.topics}, for publishers. They have the same codecs as the
 * methods with {@link TopicListener}. The topics exist once the application is ready. Thread-safe.
 *
 * <p>An application that declares no topics starts none.
 *
 * <p>Another {@code kind}, {@code partitions} or {@code compacted} than an existing topic has fails
 * the start, or keeps the application unready. For the other settings, the cluster remembers each
 * value and applies only a new one, so older settings undo neither a newer deployment nor a call of
 * {@code MessageBus.change}. The log shows the remaining differences. When a restore has given a
 * topic the options of an archive, the settings apply again, except those that would keep fewer
 * messages.
 *
 * @since 0.4.0
 */
public final class QuorateTopics {
  static final String BEAN = "quorateDeclaredTopics";

  private record Key(String topic, Type type) {}

  private final ConfigurableListableBeanFactory beans;
  private final SortedMap<String, TopicDeclaration> declared;
  private final Map<Key, TypedTopic<?>> typed = new ConcurrentHashMap<>();

  private final TopicObservations observations;

  /** Null without topics, so that the application starts no node. */
  private final MessageBus bus;

  QuorateTopics(Environment settings, ConfigurableListableBeanFactory beans) {
    this.beans = beans;
    this.observations =
        new TopicObservations(() ->
            beans
                .getBeanProvider(ObservationRegistry.class)
                .getIfUnique(() -> ObservationRegistry.NOOP));
    this.declared = TopicDeclaration.bind(settings);
    this.bus = declared.isEmpty() ? null : beans.getBean(MessageBus.class);
    if (bus != null) {
      // Publishers are then destroyed before the bus.
      for (String name : beans.getBeanNamesForType(MessageBus.class, false, false)) {
        beans.registerDependentBean(name, BEAN);
      }
    }
  }

  /**
   * Returns the topic of {@code quorate.topics.NAME}, with values of {@code type}.
   *
   * @throws IllegalArgumentException if no topic has that name, or no codec fits the type
   */
  public <T> TypedTopic<T> get(String name, Class<T> type) {
    return typed(name, type);
  }

  /** As {@link #get(String, Class)}, for a generic type. */
  public <T> TypedTopic<T> get(String name, ParameterizedTypeReference<T> type) {
    return typed(name, type.getType());
  }

  @SuppressWarnings("unchecked") // The codec is chosen for the type.
  <T> TypedTopic<T> typed(String name, Type type) {
    TopicDeclaration topic = declared.get(Objects.requireNonNull(name, "name"));
    if (topic == null) {
      throw new IllegalArgumentException(
          "%s must have %s, has %s; declare it with %s.kind: durable"
              .formatted(
                  TopicDeclaration.PREFIX, name, declared.keySet(), TopicDeclaration.keyOf(name)));
    }
    Objects.requireNonNull(type, "type");
    Key key =
        new Key(
            name,
            type instanceof Class<?> own ? ClassUtils.resolvePrimitiveIfNecessary(own) : type);
    TypedTopic<?> known = typed.get(key);
    if (known == null) {
      // Outside the map's lock, since Spring may create the codec now.
      known = open(topic, key.type());
      typed.put(key, known);
    }
    return (TypedTopic<T>) known;
  }

  private TypedTopic<?> open(TopicDeclaration topic, Type type) {
    ResolvableType value = ResolvableType.forType(type);
    if (value.toClass() == Optional.class && topic.options().retention().compacted()) {
      return open(topic, value.getGeneric(0).getType()).withDeletions();
    }
    Codec<?> codec = TopicCodecResolver.resolve(topic, type, beans);
    return TypedTopic.of(observations.observe(bus), topic.name(), codec);
  }

  /** Returns whether the application uses topic {@code name} with values of {@code type}. */
  boolean isUsedWith(String name, Type type) {
    return typed.containsKey(new Key(name, type));
  }

  TopicObservations observations() {
    return observations;
  }

  Collection<TopicDeclaration> all() {
    return declared.values();
  }

  /** Empty on the application's own bus, which may have no cluster to remember the settings. */
  Optional<TopicSettingsReconciler> settings() {
    return bus instanceof ReplicatedTopics replicated && beans.containsBean("quorateTopics")
        ? Optional.of(beans.getBean(MemberSettingsReconciler.class).topicSettings(replicated))
        : Optional.empty();
  }

  MessageBus bus() {
    return bus;
  }
}
