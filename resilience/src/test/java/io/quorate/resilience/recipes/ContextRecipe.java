package io.quorate.resilience.recipes;

import io.quorate.resilience.Guard;
import io.quorate.resilience.Retry;
import java.util.Map;
import java.util.concurrent.Executor;
import org.slf4j.MDC;

/** Retries, hedges and fallbacks that keep the caller's logging context. */
final class ContextRecipe {
  final Guard guard =
      Guard.named("ranker").retry(Retry.idempotent(3)).context(ContextRecipe::capture).build();

  /** Runs on the caller's thread. The returned executor restores that thread's context. */
  static Executor capture() {
    Map<String, String> callers = MDC.getCopyOfContextMap();
    return task -> {
      Map<String, String> own = MDC.getCopyOfContextMap();
      set(callers);
      try {
        task.run();
      } finally {
        set(own);
      }
    };
  }

  private static void set(Map<String, String> context) {
    if (context == null) {
      MDC.clear();
    } else {
      MDC.setContextMap(context);
    }
  }
}
