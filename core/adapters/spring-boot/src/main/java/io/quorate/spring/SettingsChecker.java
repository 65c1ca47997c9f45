package io.quorate.spring;

import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.context.EnvironmentAware;
import org.springframework.core.ResolvableType;
import org.springframework.core.env.Environment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** Fails the start on an unknown key under {@code quorate}, and on a duration without a unit. */
final class SettingsChecker implements BeanFactoryPostProcessor, EnvironmentAware {
  private static final ConfigurationPropertyName ROOT = ConfigurationPropertyName.of("quorate");

  private Environment settings;

  /** An application's bean named {@code environment} would hide Spring's from a constructor. */
  @Override
  public void setEnvironment(Environment settings) {
    this.settings = settings;
  }

  @Override
  public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
    Map<String, ResolvableType> keys = rootKeys();
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(settings)) {
      if (source instanceof IterableConfigurationPropertySource names && isChecked(source)) {
        names.stream().filter(ROOT::isAncestorOf).forEach(name -> requireKnown(name, 1, keys));
      }
    }
    Binder.get(settings).bind(ROOT, Bindable.of(ClusterProperties.class), unitsRequired(settings));
  }

  /** Kubernetes, the command line and build tools set variables and system properties too. */
  static boolean isChecked(ConfigurationPropertySource source) {
    return !(source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource)
        && new UnboundElementsSourceFilter().apply(source);
  }

  private static Map<String, ResolvableType> rootKeys() {
    Map<String, ResolvableType> keys = new TreeMap<>();
    for (Class<?> properties :
        QuorateAutoConfiguration.class.getAnnotation(EnableConfigurationProperties.class).value()) {
      keys.putAll(keysOf(properties));
    }
    keys.put(
        "guards",
        ResolvableType.forClassWithGenerics(Map.class, String.class, GuardProperties.class));
    keys.put(
        "topics",
        ResolvableType.forClassWithGenerics(Map.class, String.class, TopicProperties.class));
    keys.put("guard-defaults", ResolvableType.forClass(GuardProperties.class));
    return keys;
  }

  private static Map<String, ResolvableType> keysOf(Class<?> properties) {
    Map<String, ResolvableType> keys = new TreeMap<>();
    for (RecordComponent key : properties.getRecordComponents()) {
      keys.put(
          DataObjectPropertyName.toDashedForm(key.getName()),
          ResolvableType.forType(key.getGenericType()));
    }
    return keys;
  }

  /** Requires that element {@code index} of {@code name} is among {@code keys}, and so on. */
  private static void requireKnown(
      ConfigurationPropertyName name, int index, Map<String, ResolvableType> keys) {
    String element = name.getElement(index, Form.UNIFORM);
    String nearest =
        keys.keySet().stream()
            .min(Comparator.comparingInt(key -> distance(uniform(key), element)))
            .orElseThrow();
    if (!uniform(nearest).equals(element)) {
      throw unknown(name, name.chop(index) + "." + nearest);
    }
    requireKnown(name, index + 1, keys.get(nearest));
  }

  private static void requireKnown(ConfigurationPropertyName name, int index, ResolvableType type) {
    if (index == name.getNumberOfElements()) {
      return;
    }
    if (type.toClass().isRecord()) {
      requireKnown(name, index, keysOf(type.toClass()));
    } else if (type.toClass() == Map.class) {
      // The key of a plain value may contain dots.
      if (type.getGeneric(1).toClass().isRecord()) {
        requireKnown(name, index + 1, type.getGeneric(1));
      }
    } else if (type.toClass() == List.class && name.isNumericIndex(index)) {
      requireKnown(name, index + 1, type.getGeneric(0));
    } else {
      throw unknown(name, name.chop(index).toString());
    }
  }

  private static IllegalArgumentException unknown(ConfigurationPropertyName name, String nearest) {
    String dots =
        name.toString().startsWith(TopicDeclaration.PREFIX + ".")
            ? ". Write a topic's name with dots in brackets, such as \"[orders.paid]\""
            : "";
    return new IllegalArgumentException(
        name + " is not a setting; the nearest one is " + nearest + dots);
  }

  /** Returns the number of edits that turn {@code one} into {@code other}. */
  private static int distance(String one, String other) {
    int[] row = new int[other.length() + 1];
    for (int j = 0; j < row.length; j++) {
      row[j] = j;
    }
    for (int i = 0; i < one.length(); i++) {
      int diagonal = row[0]++;
      for (int j = 1; j < row.length; j++) {
        int replaced = diagonal + (one.charAt(i) == other.charAt(j - 1) ? 0 : 1);
        diagonal = row[j];
        row[j] = Math.min(replaced, Math.min(row[j], row[j - 1]) + 1);
      }
    }
    return row[other.length()];
  }

  private static String uniform(String name) {
    return name.replace("-", "").toLowerCase(Locale.ROOT);
  }

  /**
   * Drops the second name that Spring derives from a variable: {@code QUORATE_MEMBERS_SHOP0}
   * overrides {@code shop-0}, and names no further member.
   */
  static <V> Map<String, V> withoutAliases(Map<String, V> byName) {
    Map<String, V> distinct = new HashMap<>(byName);
    byName.forEach((name, value) -> {
      if (!uniform(name).equals(name)) {
        distinct.remove(uniform(name), value);
      }
    });
    return new TreeMap<>(distinct);
  }

  /** Refuses a bare number other than zero, which Spring would read as milliseconds. */
  static BindHandler unitsRequired(Environment settings) {
    return new BindHandler() {
      @Override
      public Object onSuccess(
          ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) {
        ConfigurationProperty given = context.getConfigurationProperty();
        if (result instanceof Duration duration && !duration.isZero() && given != null) {
          String text = settings.resolvePlaceholders(given.getValue().toString()).strip();
          if (text.matches("[+-]?\\d+")) {
            throw new IllegalArgumentException(
                "%s must have a unit, such as %sms or %ss, was %s"
                    .formatted(given.getName(), text, text, text));
          }
        }
        return result;
      }
    };
  }
}
