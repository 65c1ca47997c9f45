package io.quorate.resilience.serving;

import io.quorate.resilience.Timer;
import io.quorate.resilience.serving.ModelSlot.Key;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The version that is serving, for each model of a {@link ModelServer}. Thread-safe.
 *
 * <p>Once a second, each loaded model is compared with the loader's versions and files. The serving
 * version changes only after another one has been loaded. A model whose serving version is no
 * longer loaded has no state: its next request starts again from the loader's list.
 */
@SuppressWarnings("FutureReturnValueIgnored") // each step logs its own failure
final class ServingVersionTracker<I, O> {
  private static final Logger log = LoggerFactory.getLogger(ModelServer.class);
  private static final long PERIOD_NANOS = 1_000_000_000;

  /** The pause before the same files are loaded again doubles this many times. */
  private static final int DOUBLINGS = 4;

  private record Failure(String fingerprint, int count, long atNanos) {}

  private final ModelServer<I, O> server;
  private final ModelServer.Loader<I, O> loader;
  private final ModelTable<I, O> table;
  private final long retryNanos;
  private final LongSupplier clock;
  private final Timer timer;
  private final Map<String, State> states = new ConcurrentSkipListMap<>();
  private final AtomicBoolean isFollowing = new AtomicBoolean();

  ServingVersionTracker(
      ModelServer<I, O> server,
      ModelServer.Loader<I, O> loader,
      ModelTable<I, O> table,
      LongSupplier clock,
      Timer timer) {
    this.server = server;
    this.loader = loader;
    this.table = table;
    this.retryNanos = table.retryNanos();
    this.clock = clock;
    this.timer = timer;
  }

  void follow() {
    if (!isFollowing.getAndSet(true)) {
      planSweep();
    }
  }

  private void planSweep() {
    if (!table.isClosed()) {
      timer.schedule(PERIOD_NANOS, () -> timer.executor().execute(this::sweep));
    }
  }

  private void sweep() {
    Map<String, List<ModelSlot<I, O>>> loaded = table.loadedByName();
    states.values().removeIf(state -> state.isIdle() && !state.isIn(loaded.get(state.name)));
    loaded.forEach((name, slots) -> {
      State state = states.computeIfAbsent(name, State::new);
      if (state.isIdle()) {
        state.then(
            () -> state.renew(slots).thenCompose(done -> state.upgrade()),
            new CompletableFuture<>());
      }
    });
    planSweep();
  }

  CompletableFuture<String> serving(String name) {
    State state = states.computeIfAbsent(name, State::new);
    CompletableFuture<String> version = state.serving.get();
    if (version == null) {
      CompletableFuture<String> first = new CompletableFuture<>();
      if (state.serving.compareAndSet(null, first)) {
        follow();
        timer
            .executor()
            .execute(() -> state.then(() -> state.begin(first), new CompletableFuture<>()));
      }
      version = state.serving.get();
    }
    if (!version.isDone() && state.loading != null) {
      // Requests that wait for the first load let the model earn its memory.
      table.countUse(state.loading);
    }
    return version.copy();
  }

  /** Compares a model as soon as {@code load} has succeeded, if the model is followed. */
  CompletableFuture<Void> compareAfter(CompletableFuture<Void> load, String name) {
    State state = states.get(name);
    if (state == null) {
      return load;
    }
    CompletableFuture<Void> compared = new CompletableFuture<>();
    return load.thenRunAsync(() -> state.then(state::upgrade, compared), timer.executor())
        .thenCompose(begun -> compared);
  }

  /** Returns whether any of the loader's models can be loaded; true if the loader lists none. */
  CompletableFuture<Boolean> loadsAny() {
    return CompletableFuture.supplyAsync(() -> ask(loader::names), timer.executor())
        .thenCompose(names -> {
          CompletableFuture<Boolean> any = CompletableFuture.completedFuture(names.isEmpty());
          for (String name : names) {
            any =
                any.thenCompose(found ->
                    found
                        ? CompletableFuture.completedFuture(true)
                        : serving(name).handle((version, failure) -> failure == null));
          }
          return any;
        });
  }

  private static CompletableFuture<Void> done() {
    return CompletableFuture.completedFuture(null);
  }

  private static <V> V ask(Callable<V> loader) {
    try {
      return loader.call();
    } catch (Exception e) {
      throw new CompletionException(e);
    }
  }

  /** The state of one model. Its steps run one at a time, on threads that may block. */
  private final class State {
    final String name;

    /** Null until a request names no version; incomplete during the first load. */
    final AtomicReference<CompletableFuture<String>> serving = new AtomicReference<>();

    final AtomicReference<CompletableFuture<Void>> lastStep = new AtomicReference<>(done());
    final Map<String, Failure> failures = new ConcurrentSkipListMap<>();
    volatile Key loading;
    boolean isUnreadable;

    State(String name) {
      this.name = name;
    }

    boolean isIdle() {
      return lastStep.get().isDone() && (serving.get() == null || serving.get().isDone());
    }

    /** The serving version; empty if there is none. */
    String version() {
      CompletableFuture<String> version = serving.get();
      return version == null || version.isCompletedExceptionally() ? "" : version.getNow("");
    }

    boolean isIn(List<ModelSlot<I, O>> loaded) {
      return loaded != null
          && (version().isEmpty()
              || loaded.stream().anyMatch(slot -> slot.key.version().equals(version())));
    }

    /** Runs a step after the earlier ones, logs its failure, and completes {@code ended}. */
    void then(Supplier<CompletableFuture<Void>> step, CompletableFuture<Void> ended) {
      lastStep
          .getAndSet(ended)
          .thenCompose(earlier -> step.get())
          .whenComplete((none, failure) -> {
            if (failure != null && !isUnreadable) {
              log.warn("versions not read, loaded ones keep serving name={}", name, failure);
            }
            isUnreadable = failure != null;
            ended.complete(null);
          });
    }

    /** The loader's versions, the preferred one last. */
    List<String> candidates() {
      List<String> versions = ask(() -> loader.versions(name));
      return versions.isEmpty() ? List.of("1") : List.copyOf(versions);
    }

    String fingerprint(String version) {
      return ask(() -> loader.fingerprint(name, version));
    }

    /** Finds the first serving version. After a failure, the next request begins again. */
    CompletableFuture<Void> begin(CompletableFuture<String> first) {
      return done()
          .thenCompose(now -> first(candidates()))
          .handle((version, failure) -> {
            if (failure == null) {
              log.info("model is serving name={} version={}", name, version);
              first.complete(version);
            } else {
              states.remove(name, this);
              first.completeExceptionally(ModelServer.unwrapped(failure));
            }
            return null;
          });
    }

    /** A version that the application has loaded serves at once, until a later one is ready. */
    CompletableFuture<String> first(List<String> versions) {
      return table.loadedByName().getOrDefault(name, List.of()).stream()
          .filter(slot -> slot.isRequired && versions.contains(slot.key.version()))
          .map(slot -> slot.key.version())
          .max(Comparator.comparingInt(versions::indexOf))
          .map(CompletableFuture::completedFuture)
          .orElseGet(() -> firstLoadable(versions));
    }

    CompletableFuture<String> firstLoadable(List<String> versions) {
      int last = versions.size() - 1;
      Key key = new Key(name, versions.get(last));
      table.forgetFailure(key, fingerprint(key.version()));
      loading = key;
      CompletableFuture<String> loaded =
          server.whenLoaded(table.use(key, false), model -> key.version());
      return last == 0
          ? loaded
          : loaded.exceptionallyComposeAsync(
              failure -> firstLoadable(versions.subList(0, last)), timer.executor());
    }

    /** Replaces the copies whose files have changed, and closes those whose files are gone. */
    CompletableFuture<Void> renew(List<ModelSlot<I, O>> slots) {
      List<CompletableFuture<?>> loads = new ArrayList<>();
      for (ModelSlot<I, O> slot : slots) {
        String version = slot.key.version();
        String files = slot.fingerprint.isEmpty() ? "" : fingerprint(version);
        if (files.equals(slot.fingerprint)) {
          continue;
        }
        if (!files.isEmpty()) {
          loads.add(attempt(version, files, () -> server.replace(slot.key)));
        } else if (!version.equals(version()) || ask(() -> loader.versions(name)).isEmpty()) {
          table
              .unload(slot.key)
              .whenComplete((none, failure) ->
                  log.info(
                      "model closed, its files are gone name={} version={}",
                      name,
                      version,
                      failure));
        }
      }
      return CompletableFuture.allOf(loads.toArray(CompletableFuture<?>[]::new));
    }

    CompletableFuture<Void> upgrade() {
      return version().isEmpty() ? done() : upgrade(List.copyOf(ask(() -> loader.versions(name))));
    }

    /** Switches to the last of the versions that loads, unless the serving one comes later. */
    CompletableFuture<Void> upgrade(List<String> versions) {
      int last = versions.size() - 1;
      if (last < 0 || versions.get(last).equals(version())) {
        return done();
      }
      Key key = new Key(name, versions.get(last));
      String files = fingerprint(key.version());
      return attempt(key.version(), files, () -> server.loadFiles(key, files))
          .thenCompose(isLoaded -> {
            if (!isLoaded) {
              return upgrade(versions.subList(0, last));
            }
            log.info(
                "model is serving name={} version={} former={}", name, key.version(), version());
            serving.set(CompletableFuture.completedFuture(key.version()));
            return done();
          });
    }

    /** Loads, unless the same files have failed lately. The table logs a failure. */
    CompletableFuture<Boolean> attempt(
        String version, String files, Supplier<CompletableFuture<Void>> load) {
      Failure last = failures.get(version);
      int count = last != null && last.fingerprint().equals(files) ? last.count() : 0;
      if (count > 0
          && !table.hasLoaded(new Key(name, version), files)
          && (clock.getAsLong() - last.atNanos()) >> Math.min(count - 1, DOUBLINGS) < retryNanos) {
        return CompletableFuture.completedFuture(false);
      }
      return load.get()
          .handleAsync(
              (none, failure) -> {
                failures.compute(
                    version,
                    (key, former) ->
                        failure == null ? null : new Failure(files, count + 1, clock.getAsLong()));
                return failure == null;
              },
              timer.executor());
    }
  }
}
