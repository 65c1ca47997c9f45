package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.transport.Address;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.RegistryReplicaState;
import io.quorate.resilience.serving.ModelServer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves all models on this node, which may be a member or a client. Owned by the scope, unless
 * stated otherwise.
 */
final class RegistryReplica {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final String MISSING = "model_versions_missing";
  private static final long TICK_NANOS = 1_000_000_000L;
  static final long SWEEP_NANOS = 60_000_000_000L;

  /** The wait of a restarted node for the present catalog, before it serves the last known one. */
  private static final long CATALOG_NANOS = 3_000_000_000L;

  /**
   * The models of a node.
   *
   * @param served selects those that the node loads
   */
  record Models(
      ModelServer<?, ?> server, ReservedVersionLoader<?, ?> loadable, Predicate<String> served) {}

  /**
   * The sources of a node. A member has its own stores, and a client has addresses.
   *
   * @param peers addresses of other replicas
   */
  record Supply(
      LocalModelFileStore files,
      Optional<RegistryMember> member,
      List<Address> members,
      List<Address> peers) {}

  final RegistryContext context;
  final ModelServer<?, ?> server;
  final ReservedVersionLoader<?, ?> versionLoader;
  final LocalModelFileStore files;
  final ModelDownloader downloads;
  final CrashMarkerStore marks;
  final ReplicaHeartbeatSender heartbeats;
  final OutcomeUploader outcomes;
  private final ReleaseDriverClient client;
  private final FallbackPeerFinder peerFinder;
  private final Predicate<String> served;
  private final SortedMap<String, ServedModel> models = new TreeMap<>();
  private final Map<CompletableFuture<Void>, BooleanSupplier> waiting = new LinkedHashMap<>();
  private final long beganNanos;
  private boolean hasBegun;

  /** Stays true, so that the first release of another model takes no replica out of service. */
  private boolean isReady;

  private String target = "";

  /** Null until the entries are known. Also read by other threads, as is the next field. */
  private volatile SortedMap<String, ModelRoute> routes;

  private volatile long missing;

  RegistryReplica(RegistryContext context, Models own, Supply supply) {
    this.context = context;
    this.server = own.server;
    this.versionLoader = own.loadable;
    this.served = own.served;
    this.files = supply.files;
    this.beganNanos = context.scope().nowNanos();
    this.marks = new CrashMarkerStore(context);
    this.client = new ReleaseDriverClient(context.environment(), context.scope(), supply.members);
    this.peerFinder = new FallbackPeerFinder(context, client, supply.peers);
    this.downloads =
        new ModelDownloader(
            context, files, supply.member.map(member -> member.files), this::report);
    this.heartbeats = new ReplicaHeartbeatSender(context, client, this::state, downloads::begin);
    this.outcomes =
        new OutcomeUploader(
            context,
            upload -> supply.member.isPresent() ? supply.member.get().add(upload) : send(upload),
            (name, trial) ->
                supply.member.isPresent()
                    ? supply.member.get().outcomes.exists(name, trial)
                    : send(new RegistryMessage.FindOutcomes(name, trial))
                        .thenApply(new RegistryMessage.Found(true)::equals));
  }

  /** Sends a request to the driver, so that the uploads of a fleet share their writes. */
  private CompletableFuture<RegistryMessage> send(RegistryMessage request) {
    NodeId driver =
        client
            .driver()
            .orElseThrow(() -> new RefusedException("the replica has not reached the driver"));
    return context.wire().ask(driver, request, ReleaseDriverClient.TIMEOUT);
  }

  void begin() {
    Metrics metrics = context.environment().metrics();
    metrics.describe(MISSING, "Versions that have users, and are not loaded on this node.");
    metrics.gauge(MISSING, () -> missing);
    context.copy().listen(this::onChange);
    server.deviceFailure().thenRun(() -> context.scope().offer(this::suspectTrials));
    context
        .scope()
        .then(
            marks.read(),
            (read, never) -> {
              hasBegun = true;
              follow();
              heartbeats.send();
            });
    context.scope().every(TICK_NANOS, this::tick);
    context.scope().every(SWEEP_NANOS, this::sweep);
  }

  /** The process will end later, but must count against the versions that are running now. */
  private void suspectTrials() {
    models.values().forEach(ServedModel::holdActiveTrials);
    report();
  }

  boolean isMember() {
    return client.isMember();
  }

  /** Returns whether the catalog is the present one, or the best that the node can get. */
  boolean trustsCatalog() {
    return context.copy().isCurrent() || context.scope().nowNanos() - beganNanos >= CATALOG_NANOS;
  }

  /** Any thread: empty until the entries are known. */
  Optional<SortedMap<String, ModelRoute>> routes() {
    return Optional.ofNullable(routes);
  }

  /** Sets the address that callers get once this node is ready. */
  void advertise(String next) {
    target = next;
    report();
  }

  void onChange() {
    follow();
    report();
  }

  private void report() {
    heartbeats.sendSoon();
  }

  private void tick() {
    models.values().forEach(model -> model.traffic().tick());
    marks.sweep();
    outcomes.tick();
    if (heartbeats.outage().isPresent()) {
      if (!isMember()) {
        peerFinder.consult(!context.copy().isKnown() || !downloads.isIdle());
      }
      downloads.beginAlone(peerFinder::any);
    } else {
      peerFinder.dismiss();
    }
    follow();
  }

  private void sweep() {
    if (routes != null) {
      files.sweep(
          models.values().stream()
              .flatMap(model -> model.slots().stream())
              .map(slot -> slot.files)
              .collect(Collectors.toSet()));
    }
  }

  private void follow() {
    if (!hasBegun || !context.copy().isKnown() || context.scope().isClosed()) {
      return;
    }
    for (ModelListing listing : context.copy().listings()) {
      String name = listing.name();
      if (!listing.entry().isDeleted() || models.containsKey(name)) {
        ServedModel model = models.computeIfAbsent(name, this::open);
        model.follow(listing);
        if (listing.entry().isDeleted() && model.slots().isEmpty()) {
          models.remove(name).close();
        }
      }
    }
    SortedMap<String, ModelRoute> next = new TreeMap<>();
    models().forEach(model -> next.put(model.entry().name(), model.route()));
    routes = next;
    missing = models.values().stream().mapToLong(model -> model.missing().size()).sum();
    isReady |= hasModels();
    List.copyOf(waiting.keySet()).forEach(this::settle);
  }

  private ServedModel open(String name) {
    try {
      return new ServedModel(this, name, served.test(name));
    } catch (RuntimeException e) {
      log.error("model not served, since the option served has failed name={}", name, e);
      return new ServedModel(this, name, false);
    }
  }

  /** The loaded versions of all models that have no users. */
  Stream<ModelVersionSlot> spares() {
    return models.values().stream().flatMap(ServedModel::spares);
  }

  /** Completes once {@code condition} holds, and fails if it throws. */
  CompletableFuture<Void> when(BooleanSupplier condition) {
    CompletableFuture<Void> result = new CompletableFuture<>();
    waiting.put(result, condition);
    settle(result);
    return result;
  }

  private void settle(CompletableFuture<Void> result) {
    try {
      if (!result.isDone() && routes != null && waiting.get(result).getAsBoolean()) {
        result.complete(null);
      }
    } catch (RolledBackException e) {
      result.completeExceptionally(e);
    }
    if (result.isDone()) {
      waiting.remove(result);
    }
  }

  Stream<ServedModel> models() {
    return models.values().stream().filter(model -> !model.entry().isDeleted());
  }

  ModelEntry entry(String name) {
    return context.copy().find(name).map(ModelListing::entry).orElse(ModelEntry.empty(name));
  }

  boolean hasTriedMain(String name) {
    return !models.containsKey(name) || models.get(name).hasTriedMain();
  }

  /**
   * Returns whether the node serves its models now. One that cannot be loaded does not hold up
   * others.
   */
  boolean hasModels() {
    List<ServedModel> expected = models().filter(ServedModel::isExpected).toList();
    return trustsCatalog()
        && expected.stream().allMatch(model -> model.isServing() || model.isHopeless())
        && (expected.isEmpty() || expected.stream().anyMatch(ServedModel::isServing));
  }

  boolean isReady() {
    return isReady;
  }

  private RegistryReplicaState state() {
    Environment environment = context.environment();
    SortedMap<String, RegistryReplicaState.OfModel> states = new TreeMap<>();
    models().forEach(model -> states.put(model.entry().name(), model.state()));
    return new RegistryReplicaState(
        environment.zone().orElse(""),
        environment.transport().advertised(),
        isReady && !server.isDeviceBroken() ? target : "",
        files.held(),
        downloads.wants(),
        states);
  }

  /** Answers the requests that every replica serves; empty for those that need the driver. */
  Optional<CompletableFuture<RegistryMessage>> answer(RegistryMessage request) {
    return switch (request) {
      case RegistryMessage.ReadCatalog(RegistryMessage.Cursor after) ->
          Optional.of(CompletableFuture.completedFuture(context.copy().pageAfter(after)));
      case RegistryMessage.ReadManifest(String version) ->
          Optional.of(
              CompletableFuture.completedFuture(
                  new RegistryMessage.Bytes(files.manifest(version).encode().toByteArray())));
      case RegistryMessage.ReadChunk read ->
          Optional.of(files.read(read).thenApply(RegistryMessage.Bytes::new));
      case RegistryMessage.Heartbeat _,
          RegistryMessage.Orders _,
          RegistryMessage.Leave _,
          RegistryMessage.Outcomes _,
          RegistryMessage.Stored _,
          RegistryMessage.FindOutcomes _,
          RegistryMessage.Found _,
          RegistryMessage.Redirect _,
          RegistryMessage.Page _,
          RegistryMessage.Bytes _,
          RegistryMessage.Resolve _,
          RegistryMessage.Targets _ ->
          Optional.empty();
    };
  }

  /** Any thread: ends the lease, after the scope has closed. */
  CompletableFuture<?> close() {
    context
        .scope()
        .finish(() -> {
          models.values().forEach(ServedModel::close);
          context.environment().metrics().remove(MISSING);
        });
    return leave();
  }

  /**
   * Any thread: announces an orderly stop. The replica keeps serving, but gets no new callers. A
   * stop after a broken device counts as a crash, and so is not announced.
   */
  CompletableFuture<?> leave() {
    context.scope().execute(() -> target = "");
    return server.isDeviceBroken()
        ? CompletableFuture.allOf()
        : CompletableFuture.allOf(heartbeats.leave(), marks.close());
  }
}
