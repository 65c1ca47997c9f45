package io.quorate.consensus.store.lease;

import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.Environment;
import io.quorate.core.Registration;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Keeps a value for as long as this process runs. After an outage, or while another process has a
 * value under the key, it waits until the key is free. State is owned by the scope.
 */
public final class KeptRegistration implements Registration {
  private static final Duration TIMEOUT = Duration.ofMinutes(10);
  private static final long RETRY_NANOS = 500_000_000;

  private final Environment environment;
  private final Supplier<CompletableFuture<Kept>> keep;
  private final Function<Duration, CompletableFuture<Optional<Kept>>> keepIfAbsent;
  private final Scope scope;
  private final Registration environmentEnd;

  /** Completes when this process has its turn again, or must wait on; initially null. */
  private CompletableFuture<Optional<Kept>> waiting;

  /** The value in the store, or the last one; initially null. */
  private Kept kept;

  private boolean closed;

  /**
   * Creates a registration that has not written its value yet.
   *
   * @param keep writes the value, whether the key has one or not
   * @param keepIfAbsent writes the value once the key is free; waits for up to the given time
   */
  public KeptRegistration(
      Environment environment,
      Supplier<CompletableFuture<Kept>> keep,
      Function<Duration, CompletableFuture<Optional<Kept>>> keepIfAbsent) {
    this.environment = environment;
    this.keep = keep;
    this.keepIfAbsent = keepIfAbsent;
    this.scope =
        new Scope(
            environment.eventLoop(StoreService.LOOP),
            environment.clock(),
            "registration",
            () -> closed = true);
    this.environmentEnd = ClosingStage.COMPONENTS.add(environment, this::end);
  }

  public KeptRegistration begin() {
    scope.execute(this::write);
    return this;
  }

  private void write() {
    if (closed) {
      return;
    }
    if (kept == null) {
      // Only the first write replaces a value, such as that of a crashed predecessor.
      keep.get()
          .whenComplete(
              (now, error) -> scope.execute(() -> written(Optional.ofNullable(now), error)));
    } else {
      waiting = keepIfAbsent.apply(TIMEOUT);
      waiting.whenComplete((now, error) -> scope.execute(() -> written(now, error)));
    }
  }

  private void written(Optional<Kept> now, Throwable error) {
    if (error != null) {
      if (!closed && !FinalFailureClassifier.isFinal(error)) {
        scope.schedule(RETRY_NANOS, this::write);
      }
    } else if (now.isEmpty()) {
      write();
    } else {
      kept = now.get();
      if (closed) {
        kept.close();
      } else {
        kept.lost().whenComplete((done, failure) -> scope.execute(this::write));
      }
    }
  }

  @Override
  public void close() {
    environmentEnd.close();
    end();
  }

  /** Deletes the value; completes when it has been deleted. */
  private CompletableFuture<Void> end() {
    CompletableFuture<Void> deleted = new CompletableFuture<>();
    scope.execute(() -> {
      closed = true;
      if (waiting != null) {
        waiting.cancel(false);
      }
      if (kept != null) {
        kept.close();
      }
      LeaseHandoffWait.of(kept).whenComplete((nothing, failure) -> deleted.complete(null));
    });
    return LeaseHandoffWait.limit(environment, deleted);
  }
}
