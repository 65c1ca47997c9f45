package io.quorate.spring;

import io.quorate.resilience.Guard;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.env.Environment;

/**
 * The guards configured in {@code quorate.guards}. Code and {@link Guarded} methods that use one
 * name share its breaker and limits. Thread-safe.
 *
 * <p>{@code quorate.guard-defaults} supplies the keys that a guard does not set. It cannot set
 * {@code retry.idempotent} to true, and any {@code retry} key in it turns retries on for all
 * guards. A change of the settings needs a restart. Each {@code Listener} bean gets the events of
 * all guards, once the application has started. The endpoint {@code quoratebreakers} takes the
 * states {@code FORCED_OPEN}, {@code FORCED_CLOSED} and {@code CLOSED}.
 *
 * @since 0.3.0
 */
public final class QuorateGuards {
  static final String PREFIX = "quorate.guards";

  private static final ConfigurationPropertyName GUARDS = ConfigurationPropertyName.of(PREFIX);
  private static final ConfigurationPropertyName DEFAULTS =
      ConfigurationPropertyName.of("quorate.guard-defaults");

  private final Map<String, GuardProperties> settings;
  private final Map<String, Guard> guards = new TreeMap<>();

  QuorateGuards(Environment environment) {
    settings = bind(environment);
    settings.forEach((name, parts) -> guards.put(name, GuardFactory.create(name, parts)));
  }

  /** Binds the settings of each guard; {@code quorate.guard-defaults} fills in the missing ones. */
  static Map<String, GuardProperties> bind(Environment settings) {
    if (Binder.get(settings).bind(DEFAULTS + ".retry.idempotent", Boolean.class).orElse(false)) {
      throw new IllegalArgumentException(
          DEFAULTS
              + ".retry.idempotent must not be true; state it for each guard whose calls may"
              + " take effect twice");
    }
    List<ConfigurationPropertySource> given = new ArrayList<>();
    ConfigurationPropertySources.get(settings).forEach(given::add);
    List<ConfigurationPropertySource> sources = new ArrayList<>(given);
    sources.add(name -> defaultOf(name, given));
    return SettingsChecker.withoutAliases(
        new Binder(sources, new PropertySourcesPlaceholdersResolver(settings))
            .bind(
                GUARDS,
                Bindable.mapOf(String.class, GuardProperties.class),
                SettingsChecker.unitsRequired(settings))
            .orElse(Map.of()));
  }

  /** Returns the shared value for a setting of one guard, or null. */
  private static ConfigurationProperty defaultOf(
      ConfigurationPropertyName name, List<ConfigurationPropertySource> sources) {
    int guardElements = GUARDS.getNumberOfElements() + 1;
    if (!GUARDS.isAncestorOf(name) || name.getNumberOfElements() <= guardElements) {
      return null;
    }
    ConfigurationPropertyName shared = DEFAULTS.append(name.subName(guardElements));
    return sources.stream()
        .map(source -> source.getConfigurationProperty(shared))
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  /**
   * Returns the guard of {@code quorate.guards.NAME}.
   *
   * @throws IllegalArgumentException if no guard has that name
   */
  public Guard get(String name) {
    Guard guard = guards.get(name);
    if (guard == null) {
      throw new IllegalArgumentException(describeMissing(name));
    }
    return guard;
  }

  boolean has(String name) {
    return guards.containsKey(name);
  }

  String describeMissing(String name) {
    return PREFIX + " must have " + name + ", has " + guards.keySet();
  }

  boolean hasTimeLimit(String name) {
    return settings.get(name).timeout() != null || settings.get(name).deadline() != null;
  }

  Collection<Guard> all() {
    return guards.values();
  }
}
