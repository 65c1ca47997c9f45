package io.quorate.resilience.judge;

import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Releases results that no caller receives, such as responses that hold a connection. */
public final class DiscardedResultCloser {
  private static final Logger log = LoggerFactory.getLogger(DiscardedResultCloser.class);

  private DiscardedResultCloser() {}

  /** Returns whether {@code result} is {@link AutoCloseable}, or an {@link Optional} of such. */
  public static boolean isResource(Object result) {
    return content(result) instanceof AutoCloseable;
  }

  private static Object content(Object result) {
    return result instanceof Optional<?> optional ? optional.orElse(null) : result;
  }

  /**
   * Closes {@code result} if it {@linkplain #isResource is a resource}. Logs a failure to close.
   */
  public static void close(Object result) {
    if (content(result) instanceof AutoCloseable resource) {
      try {
        resource.close();
      } catch (Exception e) {
        if (e instanceof InterruptedException) {
          Thread.currentThread().interrupt();
        }
        log.warn("discarded result not closed type={}", result.getClass().getName(), e);
      }
    }
  }
}
