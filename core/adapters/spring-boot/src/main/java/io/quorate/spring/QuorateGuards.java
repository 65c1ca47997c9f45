package io.quorate.spring;

import io.quorate.resilience.Guard;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.handler.NoUnboundElementsBindHandler;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.core.env.Environment;

/**
 * The guards configured in {@code quorate.guards}. Code and {@link Guarded} methods that use one
 * name share its breaker and limits. Thread-safe.
 *
 * @since 0.3.0
 */
public final class QuorateGuards {
  static final String PREFIX = "quorate.guards";

  private final Map<String, Guard> guards = new TreeMap<>();

  QuorateGuards(Environment settings) {
    bind(settings).forEach((name, parts) -> guards.put(name, GuardFactory.create(name, parts)));
    // A variable QUORATE_GUARDS_FRAUDCHECK_TIMEOUT overrides fraud-check; it names no other guard.
    for (String name : List.copyOf(guards.keySet())) {
      String uniform = name.replace("-", "").toLowerCase(Locale.ROOT);
      if (!uniform.equals(name)) {
        guards.remove(uniform);
      }
    }
  }

  /** Fails on a misspelt setting, which would otherwise leave a guard without that part. */
  static Map<String, GuardProperties> bind(Environment settings) {
    BindHandler strict =
        new NoUnboundElementsBindHandler(BindHandler.DEFAULT, new UnboundElementsSourceFilter());
    return Binder.get(settings)
        .bind(PREFIX, Bindable.mapOf(String.class, GuardProperties.class), strict)
        .orElse(Map.of());
  }

  /**
   * Returns the guard of {@code quorate.guards.NAME}.
   *
   * @throws IllegalArgumentException if no guard has that name
   */
  public Guard get(String name) {
    Guard guard = guards.get(name);
    if (guard == null) {
      throw new IllegalArgumentException(
          PREFIX + " must have " + name + ", has " + guards.keySet());
    }
    return guard;
  }

  Collection<Guard> all() {
    return guards.values();
  }
}
