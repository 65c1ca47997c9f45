package io.quorate.core.pubsub.bus;

import io.quorate.core.Environment;
import io.quorate.core.callback.BlockingWaitGuard;
import io.quorate.core.lifecycle.Scope;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Lets callers wait for an asynchronous shutdown, with a time limit. Thread-safe. */
final class BusShutdownLatch {
  private static final Logger log = LoggerFactory.getLogger(BusShutdownLatch.class);

  private final Environment environment;
  private final Scope scope;

  /** Completes when the shutdown is finished. */
  final CompletableFuture<Void> over = new CompletableFuture<>();

  BusShutdownLatch(Environment environment, Scope scope) {
    this.environment = environment;
    this.scope = scope;
  }

  /** Limits the shutdown to {@code nanos}. */
  void overAfter(long nanos) {
    // At once if the environment is closed: no work can continue.
    scope.finishAfter(nanos, () -> over.complete(null));
  }

  /** Waits for the end, if the calling thread may wait, for at most {@code nanos}. */
  void await(String what, long nanos) {
    if (BlockingWaitGuard.areAllowed(environment) && !BlockingWaitGuard.await(over, nanos)) {
      log.warn("not closed in time component={}", what);
    }
  }
}
