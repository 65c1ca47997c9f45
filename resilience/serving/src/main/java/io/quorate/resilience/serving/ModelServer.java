package io.quorate.resilience.serving;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.Measured;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.Timer;
import io.quorate.resilience.serving.ModelSlot.Key;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * Serves many models and versions within one memory limit. Thread-safe.
 *
 * <p>The first request for a model loads it, and waits for it within the request's deadline. When
 * memory is short, idle models are closed, the least popular first, but never for a model that is
 * requested far less often. A model in use is never closed: others wait for up to 10 s until it has
 * been idle for the time that it took to load, at most 5 s. A model that can never fit is refused
 * at once, without closing others.
 *
 * <p>A request closes no model that is requested more than twice as often as its own. A failed load
 * of a new version is repeated after 5 s, and then up to 80 s apart, or at once if the files
 * change.
 *
 * @param <I> the type of inputs
 * @param <O> the type of answers
 */
public final class ModelServer<I, O> implements AutoCloseable {
  /** Loads models, from files for example. May block; each load has a thread of its own. */
  @FunctionalInterface
  public interface Loader<I, O> {
    /** Loads one version of a model, ready for its first request. */
    Model<I, O> load(String name, String version) throws Exception;

    /**
     * The memory that a model will occupy; 0 if unknown. If known, room is made before the model is
     * loaded. Otherwise room is made afterwards, and only four such models are loaded at a time.
     */
    default long bytes(String name, String version) {
      return 0;
    }

    /** The versions of a model, the default one last; empty if the loader knows none. May block. */
    default List<String> versions(String name) throws Exception {
      return List.of();
    }

    /** The names of all models; empty if the loader knows none. May block. */
    default List<String> names() throws Exception {
      return List.of();
    }

    /**
     * A text that changes with the files of a version, such as their sizes and times; empty if
     * there are no files or the loader cannot tell. May block. See {@link ModelServer#follow}.
     */
    default String fingerprint(String name, String version) throws Exception {
      return "";
    }
  }

  /**
   * A model that is loaded.
   *
   * @param bytes memory counted towards the limit
   */
  public record Loaded(String name, String version, long bytes) {}

  /**
   * The first report of a broken device, with the version that was computing or being loaded.
   *
   * @since 0.5.0
   */
  public record DeviceFailure(String name, String version, BrokenDeviceException reason) {}

  private final Loader<I, O> loader;
  private final ServingOptions options;
  private final Timer timer;
  private final ModelTable<I, O> models;
  private final ServingVersionTracker<I, O> serving;

  /** True once {@link #isServing} has found a loaded model. */
  private volatile boolean hasServed;

  private ModelServer(
      Loader<I, O> loader, ServingOptions options, LongSupplier clock, Timer timer) {
    this.options = Objects.requireNonNull(options, "options");
    this.loader = loader;
    this.timer = timer;
    this.models = new ModelTable<>(Objects.requireNonNull(loader, "loader"), options, clock, timer);
    this.serving = new ServingVersionTracker<>(this, loader, models, clock, timer);
  }

  public static <I, O> ModelServer<I, O> open(Loader<I, O> loader, ServingOptions options) {
    return open(loader, options, RealTime.clock(), RealTime.timer());
  }

  /**
   * Opens a server with another clock. Models are loaded and computed on {@link Timer#executor}.
   *
   * @param clock monotonic nanoseconds
   */
  public static <I, O> ModelServer<I, O> open(
      Loader<I, O> loader, ServingOptions options, LongSupplier clock, Timer timer) {
    return new ModelServer<>(loader, options, clock, timer);
  }

  /**
   * Computes an answer with one version of a model. Fails like {@link Batcher#submit}, or with the
   * reason why the model cannot be loaded. An {@link IllegalArgumentException} always means an
   * invalid request: one from the loader is wrapped in an {@link IllegalStateException}.
   */
  public CompletableFuture<O> predict(String name, String version, I input, Deadline deadline) {
    Objects.requireNonNull(input, "input");
    Objects.requireNonNull(deadline, "deadline");
    if (models.isClosed()) {
      return CompletableFuture.failedFuture(ModelTable.closedServer());
    }
    ModelSlot<I, O> slot = models.use(new Key(name, version), false);
    if (!slot.ready.isDone() && slot.requests.get() > options.batches().maxWaiting()) {
      models.release(slot);
      return CompletableFuture.failedFuture(
          RejectedException.limitExceeded(
              options.batches().maxWaiting() + " requests wait until " + slot.key + " is loaded"));
    }
    CompletableFuture<O> request =
        slot.ready.isDone() && !slot.ready.isCompletedExceptionally()
            ? slot.ready.join().submit(input, deadline)
            : afterLoading(slot, input, deadline);
    CompletableFuture<O> answer = new CompletableFuture<>();
    // Released first: the caller's continuation may wait for another model that needs the memory.
    forward(request, answer, () -> models.release(slot));
    return answer;
  }

  private CompletableFuture<O> afterLoading(ModelSlot<I, O> slot, I input, Deadline deadline) {
    CompletableFuture<O> answer = new CompletableFuture<>();
    long remainingNanos = deadline.remainingNanos();
    Runnable expire =
        () -> answer.completeExceptionally(RejectedException.deadlineExceeded(slot.key.toString()));
    Runnable cancelTimer =
        remainingNanos < Long.MAX_VALUE ? timer.schedule(remainingNanos, expire) : () -> {};
    Runnable withdraw =
        slot.whenReady(() -> {
          cancelTimer.run();
          slot.ready.whenComplete((batcher, failure) -> {
            if (failure != null) {
              answer.completeExceptionally(notLoaded(slot, unwrapped(failure)));
            } else if (!answer.isDone()) {
              forward(batcher.submit(input, deadline), answer, () -> {});
            }
          });
        });
    answer.whenComplete((value, failure) -> {
      cancelTimer.run();
      withdraw.run();
    });
    return answer;
  }

  /**
   * Runs {@code first} and completes {@code answer} when {@code request} ends; cancels the request
   * if the caller has gone.
   */
  private static <O> void forward(
      CompletableFuture<O> request, CompletableFuture<O> answer, Runnable first) {
    answer.whenComplete((value, failure) -> request.cancel(false));
    request.whenComplete((value, failure) -> {
      first.run();
      if (failure == null) {
        answer.complete(value);
      } else {
        answer.completeExceptionally(failure);
      }
    });
  }

  private static Throwable notLoaded(ModelSlot<?, ?> slot, Throwable reason) {
    return reason instanceof IllegalArgumentException
        ? new IllegalStateException(slot.key + " is not loaded: " + reason.getMessage(), reason)
        : reason;
  }

  static Throwable unwrapped(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? failure.getCause()
        : failure;
  }

  /**
   * Loads a version before it is needed. The future completes when the version is ready, or fails
   * with the reason; other versions stay as they are. Tries again even if the last load has failed
   * just now.
   *
   * <p>Unlike a request, this call may close any idle model to make room.
   */
  public CompletableFuture<Void> load(String name, String version) {
    Key key = new Key(name, version);
    if (models.isClosed()) {
      return CompletableFuture.failedFuture(ModelTable.closedServer());
    }
    models.forgetFailure(key);
    return whenLoaded(models.use(key, true), model -> null);
  }

  /**
   * Loads a version again, after its files have changed, and switches to the new copy without a
   * failed request. Both copies need memory meanwhile. If the future fails, the former copy keeps
   * serving. A version that is not loaded is simply loaded.
   */
  public CompletableFuture<Void> reload(String name, String version) {
    Key key = new Key(name, version);
    CompletableFuture<Void> loaded =
        models.isClosed() || !models.contains(key) ? load(name, version) : replace(key);
    return serving.compareAfter(loaded, name);
  }

  /** Loads the files with this fingerprint, unless a copy of them is loaded. */
  CompletableFuture<Void> loadFiles(Key key, String fingerprint) {
    models.forgetFailure(key);
    return whenLoaded(models.prepare(key), model -> key)
        .thenCompose(loaded ->
            models.hasLoaded(key, fingerprint)
                ? CompletableFuture.completedFuture(null)
                : replace(key));
  }

  CompletableFuture<Void> replace(Key key) {
    // Held as by a request, so that the new copy cannot evict the one that is serving.
    ModelSlot<I, O> former = models.use(key, false);
    CompletableFuture<Void> loaded = whenLoaded(models.replace(former), model -> null);
    // A copy, since cancelling a stage would skip its action.
    return loaded.whenComplete((done, failure) -> models.release(former)).copy();
  }

  /**
   * The inputs and outputs that a version declares. Loads the version as a request would, and fails
   * with the reason if it cannot be loaded.
   */
  public CompletableFuture<Optional<Signature>> signature(String name, String version) {
    return models.isClosed()
        ? CompletableFuture.failedFuture(ModelTable.closedServer())
        : whenLoaded(models.use(new Key(name, version), false), Model::signature);
  }

  /**
   * Makes the loaded models follow the loader, which is then asked once a second. A version is
   * loaded again when its {@linkplain Loader#fingerprint files} change, and closed when they are
   * gone. Files that cannot be loaded leave the former copy serving. Idempotent.
   */
  public void follow() {
    serving.follow();
  }

  /**
   * The version for requests that name none: the last of the loader's versions that could be
   * loaded, or {@code 1} if the loader knows none. Only the first call waits for a load, and fails
   * with its reason. Later versions are loaded in the background, and serve once they are ready.
   * Implies {@link #follow}.
   */
  public CompletableFuture<String> serving(String name) {
    Objects.requireNonNull(name, "name");
    return models.isClosed()
        ? CompletableFuture.failedFuture(ModelTable.closedServer())
        : serving.serving(name);
  }

  /**
   * Tells whether this server should get requests. Each model that was passed to {@link #load}
   * needs a loaded version. If no model is loaded, this call loads the loader's {@linkplain
   * Loader#names models} until one succeeds. Later loads do not withdraw a positive answer, since a
   * new model would otherwise take all replicas out of service at once. A {@linkplain
   * #deviceFailure broken device} does.
   */
  public CompletableFuture<Boolean> isServing() {
    if (models.deviceFailure.isDone()) {
      return CompletableFuture.completedFuture(false);
    }
    if (models.isClosed() || hasServed) {
      return CompletableFuture.completedFuture(!models.isClosed());
    }
    List<Key> missing = models.missing();
    // No request reaches a server that is not ready, so this call repeats the failed loads.
    missing.forEach(key -> models.release(models.use(key, true)));
    if (models.loaded().isEmpty()) {
      return serving.loadsAny().thenApply(any -> any && models.missing().isEmpty());
    }
    if (missing.isEmpty()) {
      hasServed = true;
    }
    return CompletableFuture.completedFuture(missing.isEmpty());
  }

  /** Asks the loader for the versions of a model, the default one last. */
  public CompletableFuture<List<String>> versions(String name) {
    Objects.requireNonNull(name, "name");
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            return List.copyOf(loader.versions(name));
          } catch (Exception e) {
            throw new CompletionException(e);
          }
        },
        timer.executor());
  }

  <V> CompletableFuture<V> whenLoaded(ModelSlot<I, O> slot, Function<Model<I, O>, V> read) {
    CompletableFuture<V> loaded = new CompletableFuture<>();
    slot.ready
        .thenApply(batcher -> read.apply(slot.model))
        .whenComplete((value, failure) -> {
          models.release(slot);
          if (failure == null) {
            loaded.complete(value);
          } else {
            loaded.completeExceptionally(unwrapped(failure));
          }
        });
    return loaded;
  }

  /**
   * Closes a version after its current requests, to free its memory. The next request loads the
   * version again. The future completes when the version is closed, at once if it was not loaded.
   */
  public CompletableFuture<Void> unload(String name, String version) {
    return models.unload(new Key(name, version));
  }

  /** The loaded models, the least recently used first. */
  public List<Loaded> loaded() {
    return models.loaded();
  }

  /**
   * Returns the metrics of this server under {@code name}, and those of the batches of each model
   * that is loaded now.
   */
  public Measured measuredAs(String name) {
    return models.measuredAs(Objects.requireNonNull(name, "name"));
  }

  /**
   * Completes once the versions that were passed to {@link #load} so far are loaded. Fails with the
   * reason if one cannot be loaded and was not {@linkplain #unload unloaded}, or if this server is
   * closed.
   */
  public CompletableFuture<Void> ready() {
    return models.ready();
  }

  /** Completes after {@link #close}, once all loads have ended and all models are closed. */
  public CompletableFuture<Void> ended() {
    return models.ended();
  }

  /**
   * Completes when a model or its loader throws a {@link BrokenDeviceException}. The application
   * should then end the process; this server never does. Each call returns a new future that stays
   * in memory until then, so poll with {@link #isDeviceBroken}.
   *
   * @since 0.5.0
   */
  public CompletableFuture<DeviceFailure> deviceFailure() {
    return models.deviceFailure.copy();
  }

  /**
   * Returns whether {@link #deviceFailure} has completed.
   *
   * @since 0.5.0
   */
  public boolean isDeviceBroken() {
    return models.deviceFailure.isDone();
  }

  /** Calls {@link #close}, and returns {@link #ended}. */
  public CompletableFuture<Void> shutdown() {
    close();
    return ended();
  }

  /** Returns whether {@link #close} has been called. */
  public boolean isClosed() {
    return models.isClosed();
  }

  /** Refuses waiting requests, and closes each model after its last batch. */
  @Override
  public void close() {
    models.close();
  }
}
