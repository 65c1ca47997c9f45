package io.quorate.resilience.serving;

import io.quorate.resilience.Bulkhead;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Timer;
import java.io.FileNotFoundException;
import java.nio.file.NoSuchFileException;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the loader of a {@link ModelServer} within its limits of time and concurrency. */
final class ModelLoadRunner<I, O> {
  private static final Logger log = LoggerFactory.getLogger(ModelServer.class);

  /** The number of models that may be in memory before their size is known and has been granted. */
  private static final int MAX_UNCOUNTED = 4;

  private final ModelServer.Loader<I, O> loader;
  private final ServingOptions options;
  private final LongSupplier clock;
  private final Timer timer;

  /** Fails a load whose loader ignores its interrupt. */
  private final BiConsumer<ModelSlot<I, O>, Throwable> fail;

  /** Interrupts loaders that hang. */
  private final Guard loading;

  /** Queues the loads of models whose size the loader does not state. */
  private final Guard uncounted;

  ModelLoadRunner(
      ModelServer.Loader<I, O> loader,
      ServingOptions options,
      LongSupplier clock,
      Timer timer,
      BiConsumer<ModelSlot<I, O>, Throwable> fail) {
    this.loader = loader;
    this.options = options;
    this.clock = clock;
    this.timer = timer;
    this.fail = fail;
    this.loading =
        Guard.named("model loader").time(clock, timer).timeout(options.loadTimeout()).build();
    this.uncounted =
        Guard.named("model loader")
            .time(clock, timer)
            .limit(Bulkhead.of("loads of unknown size", MAX_UNCOUNTED))
            .waitForPermit(options.loadTimeout())
            .build();
  }

  long bytes(ModelSlot<I, O> slot) {
    return bounded(
        slot,
        () -> {
          slot.fingerprint = loader.fingerprint(slot.key.name(), slot.key.version());
          return loader.bytes(slot.key.name(), slot.key.version());
        });
  }

  /** Completes when a model of unknown size may be loaded. The turn ends with the load. */
  CompletableFuture<Void> turn(ModelSlot<I, O> slot) {
    CompletableFuture<Void> turn = new CompletableFuture<>();
    uncounted
        .callAsync(attempt -> {
          turn.complete(null);
          return slot.ready.handle((batcher, failure) -> slot);
        })
        .whenComplete((done, refusal) -> {
          if (refusal != null) {
            turn.completeExceptionally(refusal);
          }
        });
    return turn;
  }

  Model<I, O> open(ModelSlot<I, O> slot) {
    AtomicReference<Model<I, O>> model = new AtomicReference<>();
    long startNanos = clock.getAsLong();
    try {
      bounded(
          slot,
          () -> {
            model.set(
                Objects.requireNonNull(
                    loader.load(slot.key.name(), slot.key.version()), "loaded model"));
            return model;
          });
      slot.loadNanos = clock.getAsLong() - startNanos;
      return model.get();
    } catch (CompletionException e) {
      close(model.get());
      throw e;
    }
  }

  /** Runs code of the loader. The load fails in time even if the code ignores interrupts. */
  private <V> V bounded(ModelSlot<I, O> slot, Callable<V> code) {
    String reason = slot.key + " was not loaded within " + options.loadTimeout().toSeconds() + " s";
    Runnable cancel =
        timer.schedule(
            options.loadTimeout().toNanos(), () -> fail.accept(slot, new TimeoutException(reason)));
    try {
      return loading.call(code::call);
    } catch (Exception e) {
      throw new CompletionException(e);
    } finally {
      cancel.run();
    }
  }

  /**
   * Logs a failed load. Any client can name a missing model, so that gets no stack trace. Nor does
   * a file that the loader refuses.
   */
  static void report(ModelSlot.Key key, Throwable reason) {
    if (reason instanceof NoSuchFileException || reason instanceof FileNotFoundException) {
      log.warn(
          "model not found name={} version={} reason={}",
          key.name(),
          key.version(),
          reason.getMessage());
    } else if (reason instanceof IllegalArgumentException) {
      log.warn(
          "model not loaded name={} version={} reason={}",
          key.name(),
          key.version(),
          reason.getMessage());
      log.debug("{} refused", key, reason);
    } else {
      log.warn("model not loaded name={} version={}", key.name(), key.version(), reason);
    }
  }

  static void close(Model<?, ?> model) {
    if (model != null) {
      try {
        model.close();
      } catch (RuntimeException | Error e) {
        log.warn("model not closed", e);
      }
    }
  }
}
