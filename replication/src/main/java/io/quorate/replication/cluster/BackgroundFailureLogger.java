package io.quorate.replication.cluster;

import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs the failures of a component's background work, for which no caller waits. */
public final class BackgroundFailureLogger {
  private static final Logger log = LoggerFactory.getLogger(BackgroundFailureLogger.class);

  private BackgroundFailureLogger() {}

  /** Logs the failure of {@code work}, unless {@code scope} has closed and so ended it. */
  public static void watch(Scope scope, String task, CompletableFuture<?> work) {
    scope.then(
        work,
        (result, failure) -> {
          if (failure != null && !scope.isClosed()) {
            log.warn("task failed task={} reason={}", task, FailureInspector.reason(failure));
          }
        });
  }
}
