package io.quorate.resilience.judge;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Releases results that no caller receives, such as responses that hold a connection. */
public final class Discarded {
  private static final Logger log = LoggerFactory.getLogger(Discarded.class);

  private Discarded() {}

  /** Closes {@code result} if it is {@link AutoCloseable}. A failure to close is logged. */
  public static void close(Object result) {
    if (result instanceof AutoCloseable resource) {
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
