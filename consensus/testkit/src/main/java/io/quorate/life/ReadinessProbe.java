package io.quorate.life;

import io.quorate.core.Environment;
import io.quorate.core.admin.Admin;
import io.quorate.core.future.FailureInspector;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Kubernetes' view of one process: a success adds it to the service, three failures remove it. */
final class ReadinessProbe {
  static final Duration PERIOD = Duration.ofSeconds(2);
  private static final int FAILURE_THRESHOLD = 3;

  private final Environment environment;
  private boolean wasReady;

  /** The probes since the last success, including the one in progress. */
  private int attempts;

  private String reason = "no answer";

  ReadinessProbe(Environment environment) {
    this.environment = environment;
  }

  void ask() {
    attempts++;
    CompletableFuture.supplyAsync(
            () -> Admin.of(environment).page("/ready"), environment.callbackExecutor())
        .thenCompose(page -> page)
        .whenComplete((page, failure) -> {
          if (failure == null && page.status() == 200) {
            wasReady = true;
            attempts = 0;
            reason = "no answer";
          } else {
            reason = failure == null ? page.body() : FailureInspector.reason(failure);
          }
        });
  }

  boolean isInService() {
    return wasReady && attempts <= FAILURE_THRESHOLD;
  }

  boolean hasLostTraffic() {
    return wasReady && !isInService();
  }

  String reason() {
    return reason;
  }
}
