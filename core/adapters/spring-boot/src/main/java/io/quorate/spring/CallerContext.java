package io.quorate.spring;

import java.util.Map;
import java.util.concurrent.Executor;
import org.slf4j.MDC;
import org.springframework.security.core.context.SecurityContext;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.util.ClassUtils;

/** Carries a caller's MDC and security context to retries and fallbacks on other threads. */
final class CallerContext {
  private static final boolean HAS_SECURITY =
      ClassUtils.isPresent(
          "org.springframework.security.core.context.SecurityContextHolder",
          CallerContext.class.getClassLoader());

  private CallerContext() {}

  /** Returns an executor that runs a task at once, in the present context of this thread. */
  static Executor capture() {
    Map<String, String> captured = MDC.getCopyOfContextMap();
    Executor logging =
        task -> {
          Map<String, String> own = MDC.getCopyOfContextMap();
          setMdc(captured);
          try {
            task.run();
          } finally {
            setMdc(own);
          }
        };
    return HAS_SECURITY ? Security.captureAround(logging) : logging;
  }

  private static void setMdc(Map<String, String> values) {
    if (values == null) {
      MDC.clear();
    } else {
      MDC.setContextMap(values);
    }
  }

  /** A separate class, so that it is loaded only if Spring Security is present. */
  private static final class Security {
    static Executor captureAround(Executor inner) {
      SecurityContext captured = SecurityContextHolder.getContext();
      return task -> {
        SecurityContext own = SecurityContextHolder.getContext();
        SecurityContextHolder.setContext(captured);
        try {
          inner.execute(task);
        } finally {
          if (own.getAuthentication() == null) {
            SecurityContextHolder.clearContext();
          } else {
            SecurityContextHolder.setContext(own);
          }
        }
      };
    }
  }
}
