package io.quorate.spring;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.core.annotation.MergedAnnotations;

/** Recognizes Spring Security's exceptions and annotations by name, since it may be absent. */
final class SecurityRules {
  /** The order of the last of Spring Security's interceptors. */
  static final int LAST_ORDER = 600;

  private static final Set<String> DENIALS =
      Set.of(
          "org.springframework.security.access.AccessDeniedException",
          "org.springframework.security.core.AuthenticationException");

  private SecurityRules() {}

  /** Returns whether {@code failure} denies a call to its user. */
  static boolean isDenial(Throwable failure) {
    for (Class<?> type = failure.getClass(); type != null; type = type.getSuperclass()) {
      if (DENIALS.contains(type.getName())) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether an annotation on {@code method} or on {@code bean} restricts the callers. */
  static boolean restrict(Method method, Class<?> bean) {
    return Stream.<AnnotatedElement>of(method, bean)
        .flatMap(
            element ->
                MergedAnnotations.from(element, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY)
                    .stream())
        .map(annotation -> annotation.getType().getName())
        .anyMatch(
            name ->
                name.startsWith("org.springframework.security.access.")
                    || name.startsWith("jakarta.annotation.security."));
  }
}
