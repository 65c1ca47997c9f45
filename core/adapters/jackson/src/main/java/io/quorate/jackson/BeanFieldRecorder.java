package io.quorate.jackson;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.AnnotatedField;
import tools.jackson.databind.introspect.AnnotatedMethod;
import tools.jackson.databind.ser.BeanPropertyWriter;
import tools.jackson.databind.ser.ValueSerializerModifier;

/** Records the fields of each class that a mapper writes property by property. Thread-safe. */
final class BeanFieldRecorder extends ValueSerializerModifier {
  private static final long serialVersionUID = 1;

  /**
   * A field that must survive a round trip.
   *
   * @param isReadable false if its module does not open it for reflection
   * @param isWritten true if the mapper has a property for it
   */
  record State(Field field, boolean isReadable, boolean isWritten) {}

  private final transient Map<Class<?>, List<State>> beans = new ConcurrentHashMap<>();

  /** The fields of {@code type}; empty if it has a serializer of its own. */
  Optional<List<State>> of(Class<?> type) {
    return Optional.ofNullable(beans.get(type));
  }

  @Override
  public List<BeanPropertyWriter> changeProperties(
      SerializationConfig config,
      BeanDescription.Supplier description,
      List<BeanPropertyWriter> properties) {
    BeanDescription bean = description.get();
    Set<String> ignored = ignoredNames(bean.getClassInfo());
    Set<String> written = new HashSet<>();
    bean.findProperties().forEach(property -> written.add(property.getInternalName()));
    List<State> fields = new ArrayList<>();
    for (AnnotatedField each : bean.getClassInfo().fields()) {
      Field field = each.getAnnotated();
      boolean isState = (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0;
      if (isState && !isIgnored(each) && !ignored.contains(lowerCase(field.getName()))) {
        fields.add(new State(field, field.trySetAccessible(), written.contains(field.getName())));
      }
    }
    beans.put(bean.getBeanClass(), fields);
    return properties;
  }

  private static Set<String> ignoredNames(AnnotatedClass type) {
    Set<String> names = new HashSet<>();
    JsonIgnoreProperties listed = type.getAnnotation(JsonIgnoreProperties.class);
    if (listed != null) {
      Stream.of(listed.value()).map(BeanFieldRecorder::lowerCase).forEach(names::add);
    }
    for (AnnotatedMethod method : type.memberMethods()) {
      if (isIgnored(method)) {
        names.add(lowerCase(method.getName().replaceFirst("^(get|is|set)(?=[A-Z])", "")));
      }
    }
    return names;
  }

  private static boolean isIgnored(Annotated member) {
    JsonIgnore ignore = member.getAnnotation(JsonIgnore.class);
    return ignore != null && ignore.value();
  }

  private static String lowerCase(String name) {
    return name.toLowerCase(Locale.ROOT);
  }
}
