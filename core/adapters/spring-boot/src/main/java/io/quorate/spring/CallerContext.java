package io.quorate.spring;

import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.MDC;
import org.springframework.context.i18n.LocaleContext;
import org.springframework.context.i18n.LocaleContextHolder;
import org.springframework.security.core.context.SecurityContext;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.util.ClassUtils;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;

/**
 * Carries a caller's MDC, locale, request and security context to retries and fallbacks on other
 * threads.
 */
final class CallerContext {
  private static final boolean HAS_SECURITY =
      ClassUtils.isPresent(
          "org.springframework.security.core.context.SecurityContextHolder",
          CallerContext.class.getClassLoader());

  private static final boolean HAS_WEB =
      ClassUtils.isPresent(
          "org.springframework.web.context.request.RequestContextHolder",
          CallerContext.class.getClassLoader());

  private CallerContext() {}

  /** Runs {@code work} in a context from {@link #capture}, and passes on its exception. */
  static <R> R call(Executor context, Callable<R> work) {
    AtomicReference<R> result = new AtomicReference<>();
    context.execute(() -> {
      try {
        result.set(work.call());
      } catch (Exception failure) {
        throw GuardedMethod.<RuntimeException>rethrow(failure);
      }
    });
    return result.get();
  }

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
    Executor localized =
        carry(
            LocaleContextHolder::getLocaleContext,
            LocaleContextHolder::setLocaleContext,
            LocaleContext::getLocale,
            logging);
    Executor web = HAS_WEB ? Web.captureAround(localized) : localized;
    return HAS_SECURITY ? Security.captureAround(web) : web;
  }

  /** Carries a thread's value, unless {@code probe} shows that its request has ended. */
  private static <T> Executor carry(
      Supplier<T> getter, Consumer<T> setter, Consumer<T> probe, Executor inner) {
    T captured = getter.get();
    return task -> {
      T own = getter.get();
      if (own == captured) {
        // Setting the value again would end its inheritance by child threads.
        inner.execute(task);
        return;
      }
      setter.accept(captured == null || hasEnded(captured, probe) ? null : captured);
      try {
        inner.execute(task);
      } finally {
        setter.accept(own);
      }
    };
  }

  /** The locale and the attributes of a servlet request throw once the request has ended. */
  private static <T> boolean hasEnded(T value, Consumer<T> probe) {
    try {
      probe.accept(value);
      return false;
    } catch (IllegalStateException ended) {
      return true;
    }
  }

  /** A separate class, so that it is loaded only if Spring Web is present. */
  private static final class Web {
    static Executor captureAround(Executor inner) {
      return carry(
          RequestContextHolder::getRequestAttributes,
          RequestContextHolder::setRequestAttributes,
          request -> request.getAttribute("quorate", RequestAttributes.SCOPE_REQUEST),
          inner);
    }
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
