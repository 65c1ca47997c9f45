package io.quorate.spring;

import java.util.Set;

/** Recognizes Spring Security's exceptions by name, since it may be absent. */
final class SecurityRules {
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
}
