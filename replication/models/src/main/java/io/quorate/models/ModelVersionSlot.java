package io.quorate.models;

import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.resilience.serving.Signature;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The life cycle of one version on this node: from absent to fetched to loaded, and back. Owned by
 * the scope.
 */
final class ModelVersionSlot {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final long SECOND_NANOS = 1_000_000_000L;
  private static final int MAX_DOUBLINGS = 5;

  /**
   * The number of failed attempts after which neither a release nor readiness waits for the
   * version.
   */
  private static final int ATTEMPTS = 3;

  /** The time for which calls that have chosen a version may still arrive at it. */
  private static final long LINGER_NANOS = 5 * SECOND_NANOS;

  final String version;

  /** {@code NAME/VERSION}. */
  final String files;

  private final RegistryReplica replica;
  private final Scope scope;
  private final String name;

  /** Present once the files are here. */
  private Optional<ReservedVersionLoader.Reservation> reservation = Optional.empty();

  private Optional<LoadedVersion> loaded = Optional.empty();

  /** The catalog's digest when the files were fetched; empty if it had none. */
  private Optional<String> digest = Optional.empty();

  private boolean isBusy;
  private int failures;
  private String problem = "it is loading";
  private long retryNanos;
  private long wantedNanos;

  ModelVersionSlot(RegistryReplica replica, String name, String version) {
    this.replica = replica;
    this.scope = replica.context.scope();
    this.name = name;
    this.version = version;
    this.files = name + "/" + version;
  }

  Optional<LoadedVersion> loaded() {
    return loaded;
  }

  Optional<Signature> signature() {
    return reservation.flatMap(own -> own.signature);
  }

  long bytes() {
    return reservation.map(own -> own.bytes).orElse(0L);
  }

  /** Returns whether the version is loaded, or an attempt has failed. */
  boolean isTried() {
    return loaded.isPresent() || failures > 0;
  }

  boolean isHopeless() {
    return loaded.isEmpty() && failures >= ATTEMPTS;
  }

  String problem() {
    return replica.downloads.problem(files).orElse(problem);
  }

  /** Tries again at once, since the version has a new role. */
  void resetFailures() {
    failures = 0;
    problem = "it is loading";
  }

  /** Fetches the files if that is due; returns true if a {@link #load} is due instead. */
  boolean want(ModelListing listing) {
    wantedNanos = scope.nowNanos();
    Optional<String> listed = Optional.ofNullable(listing.digests().get(version));
    // A restore can bring other content under the same version.
    if (digest.isPresent() && listed.isPresent() && !digest.equals(listed)) {
      discard();
      return false;
    }
    if (isBusy || loaded.isPresent() || (failures > 0 && wantedNanos - retryNanos < 0)) {
      return false;
    }
    if (reservation.isEmpty()) {
      digest = listed;
      attempt(
          () -> replica.downloads.fetch(listing, version),
          fetched -> reservation = Optional.of(new ReservedVersionLoader.Reservation(fetched)));
    }
    return !isBusy;
  }

  /**
   * Loads the version.
   *
   * @param dispensable the loaded versions that may be closed to make room, in that order
   */
  void load(List<ModelVersionSlot> dispensable, Optional<ReplicaTrial> trial) {
    attempt(
        () ->
            makeRoom(dispensable)
                .thenCompose(room ->
                    trial
                        .map(this::loadOnTrial)
                        .orElseGet(() -> replica.server.load(name, version))),
        done ->
            loaded =
                Optional.of(
                    new LoadedVersion(
                        new ModelVersionMetrics(
                            replica.context.environment().metrics(), name, version),
                        reservation.orElseThrow().times)));
  }

  private CompletableFuture<Void> loadOnTrial(ReplicaTrial trial) {
    return trial
        .activity
        .enter()
        .thenCompose(recorded -> replica.server.load(name, version))
        .whenComplete((done, failure) -> trial.activity.exit());
  }

  private CompletableFuture<Void> makeRoom(List<ModelVersionSlot> dispensable) {
    ReservedVersionLoader<?, ?> memory = replica.versionLoader;
    if (memory.freeBytes() + dispensable.stream().mapToLong(ModelVersionSlot::bytes).sum()
        >= bytes()) {
      for (ModelVersionSlot other : dispensable) {
        if (memory.freeBytes() < bytes()) {
          other.unload();
        }
      }
    }
    memory.reserve(reservation.orElseThrow(), bytes());
    return FutureCombinators.each(
        dispensable.stream().filter(other -> other.isBusy).toList(),
        other -> replica.server.unload(other.name, other.version));
  }

  /** Records that the version must not be loaded. */
  void refuse(String reason) {
    problem = reason;
    failures = ATTEMPTS;
    retryNanos = scope.nowNanos();
  }

  private <T> void attempt(Supplier<CompletableFuture<T>> work, Consumer<T> onSuccess) {
    isBusy = true;
    scope.then(
        FutureCombinators.begun(work),
        (value, failure) -> {
          if (scope.isClosed()) {
            return;
          }
          isBusy = false;
          if (failure == null) {
            resetFailures();
            onSuccess.accept(value);
          } else {
            fail(failure);
          }
          replica.onChange();
        });
  }

  private void fail(Throwable failure) {
    replica.versionLoader.release(name, version);
    problem =
        Text.excerpt(replica.files.withoutFolder(FailureInspector.reason(failure), files), 300);
    retryNanos = scope.nowNanos() + (SECOND_NANOS << Math.min(failures, MAX_DOUBLINGS));
    if (failures++ == 0) {
      log.warn("model not loaded, will retry name={} version={} reason={}", name, version, problem);
    }
  }

  /** Takes the next step towards closing an unwanted version; true once nothing is left. */
  boolean retire() {
    return scope.nowNanos() - wantedNanos > LINGER_NANOS && discard();
  }

  private boolean discard() {
    if (isBusy) {
      replica.downloads.cancel(files);
      return false;
    } else if (loaded.isPresent()) {
      unload();
      return false;
    }
    replica.files.delete(files);
    reservation = Optional.empty();
    digest = Optional.empty();
    return true;
  }

  private void unload() {
    close();
    replica.versionLoader.release(name, version);
    attempt(() -> replica.server.unload(name, version), closed -> {});
  }

  void close() {
    loaded.ifPresent(own -> own.meters.close());
    loaded = Optional.empty();
  }
}
