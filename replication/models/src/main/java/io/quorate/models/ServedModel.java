package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.Text;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Scope;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.resilience.serving.ModelServer;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One model on this node. Compares the loaded versions with the model's entry, and loads and closes
 * versions until they agree. Owned by the scope.
 */
final class ServedModel {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final long SECOND_NANOS = 1_000_000_000L;

  /** The time for which calls that have chosen a version may still arrive at it. */
  private static final long LINGER_NANOS = 5 * SECOND_NANOS;

  private static final int MAX_DOUBLINGS = 5;

  /** The number of failed loads after which a release no longer waits for this node. */
  private static final int ATTEMPTS = 3;

  /** The parts of a node that all its models share. */
  record Host(
      Environment environment,
      Scope scope,
      NodeTimer timer,
      VersionFiles files,
      LoadMarks marks,
      ModelServer<?, ?> server,
      long memoryBytes,
      Loadable<?, ?> loadable,
      Runnable onChange) {}

  /** A version that this node wants, or has not closed yet. */
  private static final class Slot {
    boolean isBusy;
    int failures;
    String problem = "it is loading";
    long retryNanos;
    long wantedNanos;

    /** The checkpoint that this node has; null before the first. Publishing again changes it. */
    CheckpointId files;

    /** Null unless the version is loaded. */
    Meters meters;
  }

  private final Host host;
  private final String name;

  /** False if this node only keeps the files, which other nodes of its zone may fetch. */
  private final boolean isServed;

  private final SortedMap<String, Slot> slots = new TreeMap<>();
  private ModelEntry entry;
  private Optional<String> serving = Optional.empty();
  private Optional<Trial> trial = Optional.empty();

  /** True once the node has served, and has tried to load each version that had users then. */
  private boolean hasStarted;

  ServedModel(Host host, String name, boolean isServed) {
    this.host = host;
    this.name = name;
    this.isServed = isServed;
    this.entry = ModelEntry.empty(name);
  }

  ModelEntry entry() {
    return entry;
  }

  /** Takes the steps that are due. Call this after each change, and every second. */
  void follow(ModelEntry next) {
    long nowNanos = host.scope().nowNanos();
    if (next.releases() != entry.releases()) {
      next.candidate().map(slots::get).ifPresent(slot -> slot.failures = 0);
    }
    entry = next;
    choose();
    hasStarted |=
        serving.isPresent() && missing().stream().allMatch(version -> failuresOf(version) > 0);
    Set<String> wanted = wanted();
    for (String version : wanted) {
      Slot slot = slots.computeIfAbsent(version, first -> new Slot());
      slot.wantedNanos = nowNanos;
      CheckpointId files = entry.versions().getOrDefault(version, slot.files);
      boolean isDue = slot.failures == 0 || nowNanos - slot.retryNanos >= 0;
      if (!slot.isBusy && !Objects.equals(files, slot.files) && isDue) {
        load(version, files, slot);
      }
    }
    slots.forEach(
        (version, slot) -> {
          if (!slot.isBusy
              && !wanted.contains(version)
              && nowNanos - slot.wantedNanos > LINGER_NANOS) {
            unload(version, slot);
          }
        });
  }

  private void choose() {
    Optional<String> chosen =
        Stream.of(entry.main(), serving, entry.previous())
            .flatMap(Optional::stream)
            .filter(version -> entry.main().isPresent() && isLoaded(version))
            .findFirst();
    if (!chosen.equals(serving)) {
      serving = chosen;
      log.info("model serves name={} version={}", name, chosen.orElse("none"));
    }
    trial = trial.filter(running -> running.isFor(entry));
    if (trial.isEmpty()
        && entry.main().filter(this::isLoaded).isPresent()
        && entry.candidate().filter(this::isLoaded).isPresent()) {
      trial = Optional.of(new Trial(entry, host.scope()::nowNanos, host.timer().executor()));
    }
    trial.ifPresent(running -> running.share(entry.release().orElseThrow().percent()));
  }

  private Set<String> wanted() {
    Set<String> wanted = new TreeSet<>();
    Stream.of(entry.main(), entry.candidate(), serving)
        .flatMap(Optional::stream)
        .forEach(wanted::add);
    if (serving.isEmpty() && entry.main().filter(main -> failuresOf(main) > 0).isPresent()) {
      entry.previous().ifPresent(wanted::add);
    }
    return wanted;
  }

  private boolean isLoaded(String version) {
    return slots.containsKey(version) && slots.get(version).meters != null;
  }

  private int failuresOf(String version) {
    return slots.containsKey(version) ? slots.get(version).failures : 0;
  }

  private void load(String version, CheckpointId id, Slot slot) {
    slot.isBusy = true;
    CompletableFuture<CheckpointInfo> fetched = host.files().fetch(name, version, id);
    CompletableFuture<?> done =
        !isServed || slot.meters != null
            ? fetched
            : fetched
                .thenCompose(info -> host.files().open(name, version, info))
                .thenComposeAsync(this::load, host.scope());
    host.scope().then(done, (value, failure) -> loaded(version, id, slot, failure));
  }

  private CompletableFuture<Void> load(ModelFiles files) {
    host.loadable().add(files);
    Supplier<CompletableFuture<Void>> load = () -> host.server().load(name, files.version());
    Optional<Release> release =
        entry.release().filter(now -> now.version().equals(files.version()));
    if (release.isEmpty()) {
      return load.get();
    }
    if (!release.get().options().steps().isEmpty()) {
      requireRoomBesideMain(files.bytes());
    }
    return host.marks().around(name, release.get().id(), load);
  }

  /** Two versions that share the users would otherwise displace each other, while calls wait. */
  private void requireRoomBesideMain(long bytes) {
    for (ModelServer.Loaded other : host.server().loaded()) {
      if (other.name().equals(name)
          && entry.isMain(other.version())
          && other.bytes() + bytes > host.memoryBytes()) {
        throw new RefusedException(
            "it needs "
                + (other.bytes() + bytes)
                + " bytes together with version "
                + other.version()
                + ", but the limit is "
                + host.memoryBytes()
                + "; give the models more memory");
      }
    }
  }

  private void loaded(String version, CheckpointId id, Slot slot, Throwable failure) {
    if (host.scope().isClosed()) {
      return;
    }
    slot.isBusy = false;
    if (failure != null) {
      slot.problem =
          Text.excerpt(host.files().withoutFolder(Failures.reason(failure), name, version), 300);
      slot.retryNanos =
          host.scope().nowNanos() + (SECOND_NANOS << Math.min(slot.failures, MAX_DOUBLINGS));
      if (slot.failures++ == 0) {
        log.warn(
            "model not loaded, will retry name={} version={} reason={}",
            name,
            version,
            slot.problem);
      }
    } else {
      slot.files = id;
      if (isServed && slot.meters == null) {
        slot.meters = new Meters(host.environment().metrics(), name, version);
      }
    }
    host.onChange().run();
  }

  private void unload(String version, Slot slot) {
    slot.isBusy = true;
    Optional.ofNullable(slot.meters).ifPresent(Meters::close);
    slot.meters = null;
    host.loadable().remove(name, version);
    // The server logs a model that fails to close.
    host.scope()
        .then(
            host.server().unload(name, version),
            (closed, logged) -> {
              host.files().close(name, version);
              slots.remove(version);
              host.onChange().run();
            });
  }

  /** Returns whether this node has a version for the model's users, or needs none. */
  boolean isReady() {
    return !isServed || entry.main().isEmpty() || hasStarted && serving.isPresent();
  }

  /** Returns whether this node serves the main version, or has failed to load it. */
  boolean hasTriedMain() {
    return !isServed
        || entry.main().filter(main -> !isLoaded(main) && failuresOf(main) == 0).isEmpty();
  }

  /** The versions that have users, and that this node cannot give them. */
  List<String> missing() {
    return Stream.of(
            entry.main(), entry.release().filter(now -> now.percent() > 0).map(Release::version))
        .flatMap(Optional::stream)
        .filter(version -> isServed && !isLoaded(version))
        .toList();
  }

  private Optional<String> problem() {
    return Stream.concat(
            missing().stream(),
            entry
                .candidate()
                .filter(version -> isServed && !isLoaded(version) && failuresOf(version) > 0)
                .stream())
        .findFirst()
        .map(
            version ->
                "version "
                    + version
                    + " of "
                    + name
                    + " is not loaded: "
                    + slots.get(version).problem);
  }

  Route route() {
    Map<String, Meters> loaded = new TreeMap<>();
    slots.keySet().stream()
        .filter(this::isLoaded)
        .forEach(version -> loaded.put(version, slots.get(version).meters));
    ModelStatus status =
        new ModelStatus(
            name,
            List.copyOf(entry.versions().keySet()),
            entry.main(),
            entry.candidate(),
            entry.release().map(Release::percent).orElse(0.0),
            serving,
            List.copyOf(loaded.keySet()),
            problem());
    return new Route(status, loaded, trial);
  }

  Report report() {
    ModelStatus status = route().status();
    Optional<String> failed =
        entry.candidate().filter(version -> !isLoaded(version) && failuresOf(version) >= ATTEMPTS);
    return Report.of("name", name)
        .with("served", isServed)
        .with("versions", status.versions())
        .with("main", entry.main())
        .with("previous", entry.previous())
        .with("candidate", entry.candidate())
        .with("percent", Release.text(status.percent()))
        .with("stays", entry.release().filter(Release::isSettled).isPresent())
        .with("release", entry.releases())
        .with("serving", serving)
        .with("loaded", status.loaded())
        .with("missing", missing())
        .with("problem", status.problem())
        .with("candidateFailure", failed.map(version -> slots.get(version).problem))
        .with(trial.map(Trial::report).orElse(Report.EMPTY));
  }

  void close() {
    slots.values().stream().flatMap(slot -> Stream.ofNullable(slot.meters)).forEach(Meters::close);
  }
}
