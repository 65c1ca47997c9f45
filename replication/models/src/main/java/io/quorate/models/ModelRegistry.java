package io.quorate.models;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.Read;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.models.ReleaseGateRunner.Request;
import io.quorate.models.core.ModelEntry;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * The models of a cluster: publish a version on one node, release it, and every replica serves it.
 *
 * <pre>{@code
 * var models = ModelRegistry.open(cluster, files -> OnnxModel.openInPlace(files.path()));
 * await(models.publish("ranker", "7", Path.of("ranker.onnx")));
 * await(models.release("ranker", "7"));
 * Tensors scores = await(models.predict("ranker", user, inputs, deadline));
 * }</pre>
 *
 * <p>Members of the cluster {@linkplain #open open} the registry, and keep its state. Any number of
 * {@linkplain #remote(ReplicaOptions, Loader) remote} replicas serve beside them.
 *
 * <p>Each node compares the versions that it has loaded with the agreed state, and repeats until
 * they agree. Predictions need no other node: a node that is cut off serves the last state that it
 * has seen, even after a restart. Names and versions have 1 to 64 of the characters {@code a-z A-Z
 * 0-9 . _ -}, and begin with a letter or digit. Thread-safe.
 *
 * <p>Changes fail with a {@link RefusedException} if they had no effect, and with an {@link
 * io.quorate.core.IndeterminateException} if they may have had one. Each may be repeated.
 *
 * <p>A model has one candidate at a time. While two versions are compared, both compute some of the
 * same inputs, for about a fifth of a replica's time at most. A probation needs both time and
 * answered calls, so a version without traffic stays on probation. A release waits while no replica
 * of its model runs; a model's first release fails at its timeout instead. The reason for a
 * rollback quotes one exception, which may contain a caller's input. Only the caller of {@code
 * release}, operators and the log see it.
 *
 * <p>A starting node is ready once it has its models. A node that cannot load the main version
 * serves its former one, and keeps trying. While the members are down, each replica can still fall
 * back from a bad version by itself. The log has one message for each class of exception of a
 * failing model. Every member holds the files of the versions in use, at up to twice their size. In
 * a simulation, a loader must read its files with {@link ModelFiles#open}.
 *
 * <p>Without a check of answers, a replica rejects those of a version that has given it nothing but
 * NaN and infinities, from the 21st distinct input since the version was loaded. Any other answer
 * ends that for good, and inputs with NaN do not count. This covers floats, doubles, their arrays
 * and tensors, and collections and maps of these, but not your own types.
 *
 * <p>A rollback for outcomes needs at least 50 of them from a few dozen users, and a loss of over 1
 * % of the stable mean. At a rate of 85 %, 6,000 outcomes of each version detect a loss of five
 * points in at least nine of ten releases. At most 1 % of simulated releases of equal versions are
 * rolled back. Outcomes of mixed signs need a larger loss, and a release without steps is not
 * judged by outcomes. Changing a split's share begins new sums. A replica that crashes loses at
 * most the outcomes of its last ten seconds.
 *
 * <p>Outcomes that come at once are judged within seconds. For late ones, a verdict can take twice
 * their usual delay, or half as long if no outcomes of the unreported answers could make up for the
 * loss. Missing outcomes favour neither version if those of both come at once or not at all, as
 * optional ratings do. {@link #results} has the last 20 trials, and omits a confidence interval
 * while the outcomes are too few or too skewed for it to hold.
 *
 * @param <I> the type of inputs
 * @param <O> the type of answers
 */
public final class ModelRegistry<I, O> implements Lifecycle {
  /** The name of the store and the checkpoints. */
  static final String NAME = "quorate-models";

  static final String KIND = "models";

  /** Covers the period of a {@link ReplicaResolver}, and a few seconds for its balancer. */
  private static final long DRAIN_NANOS = 5_000_000_000L;

  /** Keeps the sums of outcomes and their squares finite. */
  private static final double MAX_OUTCOME = 1e15;

  /** Loads a version from its files. May block and throw; a failed load is repeated. */
  @FunctionalInterface
  public interface Loader<I, O> {
    Model<I, O> load(ModelFiles files) throws Exception;
  }

  /**
   * An answer, and the version that has computed it.
   *
   * @param receipt a short text to keep for {@link #reportOutcome}; empty unless a release, a split
   *     or a probation is comparing two versions
   */
  public record Answer<O>(String version, O value, String receipt) {
    /** Creates an answer without a receipt. */
    public Answer(String version, O value) {
      this(version, value, "");
    }
  }

  private final Environment environment;
  private final RegistryOptions options;
  private final Scope scope;
  private final Optional<RegistryMember> member;
  private final ModelServer<I, O> server;
  private final PredictionRouter<I, O> predictions;
  private final RegistryReplica replica;
  private final ReleaseGateRunner<I, O> gates;

  private final List<Registration> registrations = new CopyOnWriteArrayList<>();
  private final AtomicBoolean closed = new AtomicBoolean();
  private final CompletableFuture<Void> stopped = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  /** Present if the registry has started its own environment, and so closes it. */
  private volatile Optional<EmbeddedReplicaNode> ownNode = Optional.empty();

  /** A member has a cluster and may have a gate, and a remote replica has options. */
  private record Place<I, O>(
      Environment environment,
      Optional<Cluster> cluster,
      Optional<ReleaseGate<I, O>> gate,
      Optional<ReplicaOptions> remote) {}

  private ModelRegistry(
      Place<I, O> place, Loader<I, O> loader, RegistryOptions options, Predicate<? super O> check) {
    Objects.requireNonNull(loader, "loader");
    Objects.requireNonNull(check, "check");
    this.options = Objects.requireNonNull(options, "options");
    this.environment = place.environment;
    RegistryContext context = RegistryContext.on(environment);
    this.scope = context.scope();
    LocalModelFileStore files = new LocalModelFileStore(context);
    this.member = place.cluster.map(cluster -> new RegistryMember(cluster, context, files));
    ServingOptions serving = options.serving();
    ReservedVersionLoader<I, O> versionLoader =
        new ReservedVersionLoader<>(loader, serving.maxBytes(), scope::nowNanos);
    this.server =
        ModelServer.open(
            versionLoader,
            new ServingOptions(
                RegistryOptions.UNLIMITED_BYTES,
                serving.batches(),
                serving.retryAfter(),
                serving.loadTimeout()),
            scope::nowNanos,
            context.timer());
    this.gates = new ReleaseGateRunner<>(context, files, loader, place.gate);
    registrations.add(gates.measure(environment.metrics()));
    this.predictions = new PredictionRouter<>(server, check, context);
    this.replica =
        new RegistryReplica(
            context,
            new RegistryReplica.Models(server, versionLoader, options.served()),
            new RegistryReplica.Supply(
                files,
                member,
                place.remote.map(ReplicaOptions::members).orElse(List.of()),
                place.remote.map(ReplicaOptions::peers).orElse(List.of())));
    registrations.add(context.wire().receiveBy(new RegistryRequestRouter(replica, member)));
    registrations.add(environment.metrics().include(server.measuredAs(KIND)::samples));
    scope.execute(replica::begin);
    registrations.add(
        Admin.of(environment)
            .register(KIND, "registry", new RegistryOperations(this, replica, member)));
  }

  /**
   * Opens the registry on this node; call this once on each node. Waits only for the local disk:
   * not to be called on an event loop. The registry closes with the cluster.
   */
  public static <I, O> ModelRegistry<I, O> open(Cluster cluster, Loader<I, O> loader) {
    return open(cluster, loader, RegistryOptions.defaults());
  }

  /** As {@link #open(Cluster, Loader)}, with {@code options}. */
  public static <I, O> ModelRegistry<I, O> open(
      Cluster cluster, Loader<I, O> loader, RegistryOptions options) {
    return open(cluster, loader, options, PredictionRouter.NO_CHECK);
  }

  /**
   * As {@link #open(Cluster, Loader, RegistryOptions)}, with a check of each answer.
   *
   * @param check rejects wrong answers, such as NaN. A rejected answer is a failure of its version,
   *     and reaches no caller. Replaces the default check for a version that answers only NaN
   */
  public static <I, O> ModelRegistry<I, O> open(
      Cluster cluster, Loader<I, O> loader, RegistryOptions options, Predicate<? super O> check) {
    return open(cluster, loader, options, check, Optional.empty());
  }

  /**
   * As {@link #open(Cluster, Loader, RegistryOptions, Predicate)}, with a gate for each release and
   * split that is asked of this member, including those of the command line. Give all members the
   * same gate. The gate of a single call takes its place.
   *
   * @since 0.5.0
   */
  public static <I, O> ModelRegistry<I, O> open(
      Cluster cluster,
      Loader<I, O> loader,
      RegistryOptions options,
      Predicate<? super O> check,
      ReleaseGate<I, O> gate) {
    return open(cluster, loader, options, check, Optional.of(Objects.requireNonNull(gate, "gate")));
  }

  private static <I, O> ModelRegistry<I, O> open(
      Cluster cluster,
      Loader<I, O> loader,
      RegistryOptions options,
      Predicate<? super O> check,
      Optional<ReleaseGate<I, O>> gate) {
    Objects.requireNonNull(cluster, "cluster");
    ModelRegistry<I, O> registry =
        new ModelRegistry<>(
            new Place<>(cluster.environment(), Optional.of(cluster), gate, Optional.empty()),
            loader,
            options,
            check);
    registry.registrations.add(cluster.adopt(KIND, "registry", registry.new Part()));
    // A supervisor may kill the process before the later stages have closed the registry.
    registry.registrations.add(
        ClosingStage.NOTICE.add(
            cluster.environment(),
            () -> {
              registry.replica.leave();
              return CompletableFuture.allOf();
            }));
    return registry;
  }

  /**
   * Starts a replica that is a client of the cluster. It needs no persistent disk, fixed name or
   * operator, and has no vote. It serves all released models, and refuses to publish or release.
   * Closing it closes its {@link #environment}.
   *
   * @since 0.2.0
   */
  public static <I, O> ModelRegistry<I, O> remote(ReplicaOptions replica, Loader<I, O> loader) {
    return remote(replica, loader, RegistryOptions.defaults(), PredictionRouter.NO_CHECK);
  }

  /**
   * As {@link #remote(ReplicaOptions, Loader)}, with options and a check of each answer.
   *
   * @since 0.2.0
   */
  public static <I, O> ModelRegistry<I, O> remote(
      ReplicaOptions replica,
      Loader<I, O> loader,
      RegistryOptions options,
      Predicate<? super O> check) {
    EmbeddedReplicaNode node =
        EmbeddedReplicaNode.start(Objects.requireNonNull(replica, "replica"));
    try {
      ModelRegistry<I, O> registry = remote(node.environment(), replica, loader, options, check);
      registry.ownNode = Optional.of(node);
      return registry;
    } catch (RuntimeException e) {
      node.close();
      throw e;
    }
  }

  /**
   * Opens a remote replica on the caller's environment, such as a simulated one, and closes with
   * it.
   *
   * @param environment has a data directory, and a name that no other process has
   * @param replica only its addresses are used
   * @since 0.2.0
   */
  public static <I, O> ModelRegistry<I, O> remote(
      Environment environment,
      ReplicaOptions replica,
      Loader<I, O> loader,
      RegistryOptions options,
      Predicate<? super O> check) {
    Place<I, O> place =
        new Place<>(
            Objects.requireNonNull(environment, "environment"),
            Optional.empty(),
            Optional.empty(),
            Optional.of(Objects.requireNonNull(replica, "replica")));
    ModelRegistry<I, O> registry = new ModelRegistry<>(place, loader, options, check);
    registry.registrations.add(ClosingStage.COMPONENTS.add(environment, registry::stop));
    return registry;
  }

  private RegistryMember member() {
    return member.orElseThrow(() ->
        new RefusedException("a remote replica cannot change models; make the call on a member"));
  }

  /**
   * Publishes a file, or the files below a folder except hidden ones, as a version that has no
   * users yet. Lists the folder on this thread; otherwise as {@link #publish(String, String, Map)}.
   *
   * <p>The files with external weights that a file {@code NAME.onnx} names are published with it.
   *
   * @throws IllegalArgumentException if there is no file at {@code path}, or weights are missing
   */
  public CompletableFuture<Void> publish(String name, String version, Path path) {
    return publish(name, version, PublishedFileFinder.at(Objects.requireNonNull(path, "path")));
  }

  /**
   * Publishes {@code content}, by the files' paths, as a version that has no users yet.
   *
   * @return completes once a majority of the nodes, and three at most, hold the files; in two zones
   *     if there are three or more. Is refused if the version was ever published with other content
   */
  public CompletableFuture<Void> publish(
      String name, String version, Map<String, ShardSource> content) {
    return publish(name, version, content, Map.of());
  }

  private CompletableFuture<Void> publish(
      String name, String version, Map<String, ShardSource> content, Map<String, String> lineage) {
    ModelNameValidator.check(name, version);
    Map<String, ShardSource> copy = Map.copyOf(content);
    if (copy.isEmpty()) {
      throw new IllegalArgumentException("content must have at least one file");
    }
    new TreeSet<>(copy.keySet()).forEach(ModelNameValidator::file);
    return reply(
        () -> member().seen(member().files.publish(name, version, copy, lineage, options.keep())));
  }

  /**
   * Publishes {@code weights} as the file {@code model.safetensors}, and records their {@linkplain
   * Weights#lineage lineage}; otherwise as {@link #publish(String, String, Map)}.
   *
   * @since 0.2.0
   */
  public CompletableFuture<Void> publish(String name, String version, Weights weights) {
    Objects.requireNonNull(weights, "weights");
    return publish(name, version, Map.of("model.safetensors", weights::write), weights.lineage());
  }

  /**
   * Publishes the shards of a checkpoint that this node holds, such as the result of {@link
   * CheckpointStore#latestOf}, as files; otherwise as {@link #publish(String, String, Map)}.
   */
  public CompletableFuture<Void> publish(
      String name, String version, CheckpointStore store, CheckpointInfo checkpoint) {
    Objects.requireNonNull(store, "store");
    Objects.requireNonNull(checkpoint, "checkpoint");
    return publishStaged(name, version, own -> own.shardsOf(store, checkpoint));
  }

  CompletableFuture<Void> publishStaged(
      String name,
      String version,
      Function<VersionCheckpointStore, VersionCheckpointStore.Staging> staging) {
    ModelNameValidator.check(name, version);
    return reply(() ->
        member()
            .seen(
                member()
                    .files
                    .publish(name, version, staging.apply(member().files), options.keep())));
  }

  /** Releases a version with the {@linkplain ReleaseOptions#defaults default steps}. */
  public CompletableFuture<Void> release(String name, String version) {
    return release(name, version, ReleaseOptions.defaults());
  }

  /**
   * Tries a version on one replica and then on waves of others, gives it to a growing share of the
   * users, and then to all. The first version of a model gets all users once it is loaded. The
   * release continues if this node dies; the same call on another node waits for it. Is refused
   * while another version is on trial, and for a version that a gate has refused. For the main
   * version, a plan without a probation ends the running one.
   *
   * <p>The waves reach 1, 10, 25, 50, 75 and 100 % of the replicas. A model without calls spends
   * one step time in each step. Other replicas may learn of the result a moment after the future
   * has completed. A rollback during the probation skips a previous version that has never answered
   * a call, and returns to the version before it.
   *
   * @return completes when the version is the main one, and its probation begins. Fails with a
   *     {@link RolledBackException} if replicas cannot load the version or crash with it, if its
   *     signature differs, or if it fails more often or is slower than the main version
   */
  public CompletableFuture<Void> release(String name, String version, ReleaseOptions plan) {
    return reach(new Request(name, version, plan, false, false), Optional.empty());
  }

  /**
   * As {@link #release(String, String, ReleaseOptions)}, after this node has scored the version and
   * the main one. The release does not begin if this node dies meanwhile.
   *
   * @return also fails with a {@link RolledBackException} that has both scores if the version is
   *     worse. Is refused if the gate throws or times out, or if the main version changes meanwhile
   * @since 0.4.0
   */
  public CompletableFuture<Void> release(
      String name, String version, ReleaseOptions plan, ReleaseGate<I, O> gate) {
    Objects.requireNonNull(gate, "gate");
    return reach(new Request(name, version, plan, false, false), Optional.of(gate));
  }

  /**
   * As {@link #releaseOnce(String, String, ReleaseOptions)}, with a gate. A worse score is an
   * outcome too, so the version is not scored again.
   *
   * @since 0.4.0
   */
  public CompletableFuture<Void> releaseOnce(
      String name, String version, ReleaseOptions plan, ReleaseGate<I, O> gate) {
    Objects.requireNonNull(gate, "gate");
    return reach(new Request(name, version, plan, false, true), Optional.of(gate));
  }

  /**
   * Lets a version get users although a gate has refused it, and without the registry's own gate.
   * Release or split it afterwards. A gate that is passed to one of those calls still applies.
   *
   * @since 0.5.0
   */
  public CompletableFuture<Void> overrideGate(String name, String version) {
    ModelNameValidator.check(name, version);
    return reply(() -> override(name, version, "on " + environment.self()).thenRun(() -> {}));
  }

  CompletableFuture<?> override(String name, String version, String origin) {
    return gates.override(member(), name, version, origin);
  }

  /**
   * As {@link #release(String, String, ReleaseOptions)}, for code that runs at each start of a
   * node. If one of the model's last 20 events has released the version or rolled it back, this
   * call only reports that outcome. So a restart undoes neither a rollback nor a later release. A
   * first release that has timed out without any replica is tried again.
   *
   * @since 0.2.0
   */
  public CompletableFuture<Void> releaseOnce(String name, String version, ReleaseOptions plan) {
    return reach(new Request(name, version, plan, false, true), Optional.empty());
  }

  /**
   * As {@link #releaseOnce(String, String, ReleaseOptions)}, with the default steps.
   *
   * @since 0.2.0
   */
  public CompletableFuture<Void> releaseOnce(String name, String version) {
    return releaseOnce(name, version, ReleaseOptions.defaults());
  }

  /**
   * Gives a version a share of the users that stays until {@link #release} or {@link #rollback}, as
   * for an A/B test. A version that fails, is slow or has clearly lower outcomes is still rolled
   * back.
   *
   * @param percent 0.01 to 100
   * @return completes when the version has its share; fails as a release does
   */
  public CompletableFuture<Void> split(String name, String version, double percent) {
    if (!(percent >= 0.01 && percent <= 100)) {
      throw new IllegalArgumentException("percent must be 0.01 to 100, was " + percent);
    }
    ReleaseOptions plan = ReleaseOptions.defaults().withSteps(percent);
    return reach(new Request(name, version, plan, true, false), Optional.empty());
  }

  private CompletableFuture<Void> reach(Request request, Optional<ReleaseGate<I, O>> gate) {
    return reply(() ->
        gates
            .begin(member(), request, gate)
            .thenComposeAsync(
                begun -> whenReached(begun, request.version(), request.stays()), scope));
  }

  private CompletableFuture<Void> whenReached(ModelEntry begun, String version, boolean stays) {
    String name = begun.name();
    return replica.when(() ->
        ReleaseGoal.isReached(replica.entry(name), begun.releases(), version, stays)
            && replica.hasTriedMain(name));
  }

  CompletableFuture<ModelEntry> begin(Request request) {
    return gates.begin(member(), request, Optional.empty());
  }

  /**
   * Takes all users away from a version. Those of a candidate return to the main version, and those
   * of the main version to the previous one. Changes nothing if the version has no users.
   *
   * @return completes once this node has switched, or has failed to load the previous version
   */
  public CompletableFuture<Void> rollback(String name, String version) {
    ModelNameValidator.check(name, version);
    return reply(() ->
        takeBack(name, version, "rolled back on " + environment.self())
            .thenComposeAsync(stored -> replica.when(() -> replica.hasTriedMain(name)), scope));
  }

  CompletableFuture<ModelEntry> takeBack(String name, String version, String reason) {
    ModelNameValidator.check(name, version);
    return member()
        .update(name, entry -> entry.rolledBack(version, reason, environment.clock().wallMillis()));
  }

  /**
   * Deletes a model with all its versions, even if it has users. Changes nothing if there is no
   * such model.
   *
   * @since 0.2.0
   */
  public CompletableFuture<Void> delete(String name) {
    ModelNameValidator.require("name", name);
    return reply(() ->
        member()
            .update(name, ModelEntry::deleted)
            .thenCompose(_ -> member().outcomes.keepNewest(name, 0)));
  }

  /**
   * Deletes a version. Is refused for the main version, a candidate, and the version that a
   * probation may return to. Its name can be published again with the same content only.
   *
   * @since 0.2.0
   */
  public CompletableFuture<Void> delete(String name, String version) {
    ModelNameValidator.check(name, version);
    return reply(() -> member().update(name, entry -> entry.without(version)).thenRun(() -> {}));
  }

  private <T> CompletableFuture<T> reply(Supplier<CompletableFuture<T>> work) {
    return ReplyFuture.of(environment, scope.call(work));
  }

  /** As {@link #answer}, without the version. */
  public CompletableFuture<O> predict(String name, String user, I input, Deadline deadline) {
    CompletableFuture<Answer<O>> answer = answer(name, user, input, deadline);
    CompletableFuture<O> value = new CompletableFuture<>();
    answer.whenComplete((result, failure) -> {
      if (failure == null) {
        value.complete(result.value());
      } else {
        value.completeExceptionally(failure);
      }
    });
    // A time-out that the caller sets on the future counts against the version.
    value.whenComplete((result, failure) -> {
      if (failure != null) {
        answer.completeExceptionally(failure);
      }
    });
    return value;
  }

  /**
   * Computes an answer on this node, with the version of {@code user}. If a version on trial fails,
   * or uses half of the remaining time, the stable version answers. Trials compute some inputs
   * again, even after their answer, so do not change {@code input}.
   *
   * @param user gets the same version on every replica; if empty, each call counts as another user
   * @return fails with a {@link NoSuchElementException} if the model has no released version, with
   *     a {@link RefusedException} if this node has not loaded one, and as {@link
   *     ModelServer#predict} does
   */
  public CompletableFuture<Answer<O>> answer(String name, String user, I input, Deadline deadline) {
    Objects.requireNonNull(user, "user");
    Objects.requireNonNull(input, "input");
    Objects.requireNonNull(deadline, "deadline");
    Optional<ModelRoute> route = route(name);
    Optional<ModelStatus> status = route.map(ModelRoute::status);
    if (status.flatMap(ModelStatus::serving).isPresent()) {
      return predictions.answer(route.get(), user, input, deadline);
    } else if (replica.routes().isPresent() && status.flatMap(ModelStatus::main).isEmpty()) {
      return CompletableFuture.failedFuture(
          new NoSuchElementException("model " + Text.quote(name) + " has no released version"));
    }
    return CompletableFuture.failedFuture(
        new RefusedException(
            status
                .flatMap(ModelStatus::problem)
                .orElse("node " + environment.self() + " does not serve " + Text.quote(name))));
  }

  /**
   * Reports how an answer turned out, such as 1 for a click and 0 for none. Higher is better. A
   * version whose outcomes are clearly lower than the stable version's is rolled back. Call this on
   * any replica that serves the model, at any later time. Needs no other node.
   *
   * <p>Answers are compared with those of the same step, for the last seven steps of a plan.
   * Repeated outcomes of one user add no certainty. Once the version has all users, its answers
   * must lose over half of the stable version's past mean. If groups of users show means of both
   * signs, they must also lose half a standard deviation.
   *
   * <p>An answer is judged once it is older than the delay of 99 % of both versions' outcomes, by
   * count and by value. If one version has a smaller share of answers with outcomes, the missing
   * outcomes count in favour of the version on trial, for an hour or twenty such delays. Neither a
   * step nor a probation ends while the outcomes that have arrived are clearly lower.
   *
   * <p>A replica stores its sums in the cluster every five seconds, and when it closes. It keeps
   * them in memory while the members have no majority, and waits 8 s for one when it closes.
   *
   * @param receipt the {@link Answer#receipt} of the answer
   * @param outcome -1e15 to 1e15
   * @return false if the outcome was not counted: the receipt is empty, its trial has ended, or
   *     this replica does not take part in the trial or is closing
   * @since 0.4.0
   */
  public boolean reportOutcome(String name, String receipt, double outcome) {
    if (!(Math.abs(outcome) <= MAX_OUTCOME)) {
      throw new IllegalArgumentException("outcome must be -1e15 to 1e15, was " + outcome);
    }
    List<OutcomeReceipt> receipts =
        OutcomeReceipt.parse(Objects.requireNonNull(receipt, "receipt"));
    long wallMillis = environment.clock().wallMillis();
    boolean isCounted = false;
    for (ReplicaTrial trial : route(name).map(ModelRoute::trials).orElse(List.of())) {
      for (OutcomeReceipt each : receipts) {
        isCounted |= trial.outcomes.add(each, outcome, wallMillis);
      }
    }
    return isCounted;
  }

  /**
   * Reads the outcomes of a model's latest trials, and the scores of its gates. Is refused on a
   * remote replica.
   *
   * @since 0.5.0
   */
  public CompletableFuture<ModelResults> results(String name) {
    ModelNameValidator.require("name", name);
    return reply(() ->
        member()
            .update(name, UnaryOperator.identity())
            .thenCompose(entry -> member().results(entry, Read.LINEARIZABLE)));
  }

  private Optional<ModelRoute> route(String name) {
    Objects.requireNonNull(name, "name");
    return replica.routes().map(routes -> routes.get(name));
  }

  /** The version that {@code user} gets on this node now; empty if the node has none. */
  public Optional<String> versionOf(String name, String user) {
    Objects.requireNonNull(user, "user");
    return route(name).flatMap(route -> route.versionOf(user));
  }

  /**
   * Keeps a version loaded on this node for ten more minutes, for callers that name it through the
   * {@link #server}.
   *
   * @return false if the version is not loaded here, or was rolled back
   * @since 0.2.0
   */
  public boolean retain(String name, String version) {
    Objects.requireNonNull(version, "version");
    return route(name)
        .map(route -> route.loaded().get(version))
        .filter(loaded -> loaded.retain(scope.nowNanos()))
        .isPresent();
  }

  /**
   * Sets the text that each {@link ReplicaResolver} returns for this node once it is ready.
   *
   * @param target an address such as {@code http://10.0.0.7:8000}; 1 to 1,000 characters
   * @since 0.2.0
   */
  public void advertise(String target) {
    if (Objects.requireNonNull(target, "target").isEmpty() || target.length() > 1_000) {
      throw new IllegalArgumentException(
          "target must have 1 to 1000 characters, was " + Text.quote(target));
    }
    scope.execute(() -> replica.advertise(target));
  }

  /**
   * Announces an orderly stop, withdraws the {@linkplain #advertise advertised} address, and keeps
   * serving. Close the registry afterwards.
   *
   * @return completes after 5 s, in which callers move to other replicas
   * @since 0.2.0
   */
  public CompletableFuture<Void> drain() {
    return reply(() -> {
      CompletableFuture<Void> drained = new CompletableFuture<>();
      replica.leave();
      scope.later(DRAIN_NANOS, () -> drained.complete(null));
      return drained;
    });
  }

  /**
   * The environment of this node, for its name and metrics.
   *
   * @since 0.2.0
   */
  public Environment environment() {
    return environment;
  }

  /** The models as this node knows them, sorted by name. Asks no other node. */
  public List<ModelStatus> models() {
    return replica.routes().stream()
        .flatMap(routes -> routes.values().stream())
        .map(ModelRoute::status)
        .toList();
  }

  /**
   * The server that holds the {@linkplain ModelStatus#loaded loaded} versions, for their signatures
   * and metrics, and for calls to one version. Only the registry may load, unload or close.
   */
  public ModelServer<I, O> server() {
    return server;
  }

  /**
   * Completes when this node has a version of each released model that it serves, and has tried to
   * load the candidates that have users. A model that fails to load three times does not hold up
   * the others. A restarted member waits 3 s for the cluster, and then serves the last state that
   * it has seen; {@link Cluster#ready} always waits for the present state.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return reply(() -> replica.when(replica::hasModels));
  }

  @Override
  public CompletableFuture<Void> ended() {
    CompletableFuture<Void> reply = ReplyFuture.ofEnd(environment, ended);
    // The reply completes with the environment, before the scratch folder is deleted.
    return ownNode.isEmpty() ? reply : reply.thenCompose(done -> closed.get() ? ended : reply);
  }

  /**
   * Stores the last outcomes, stops serving, and closes each model after its last batch. Releases
   * continue on other nodes.
   */
  @Override
  public void close() {
    stop();
  }

  /** Completes before an own environment closes, which may be waiting for it. */
  private CompletableFuture<Void> stop() {
    if (closed.compareAndSet(false, true)) {
      FutureCombinators.pipe(replica.outcomes.close().thenCompose(_ -> closeParts()), stopped);
      FutureCombinators.pipe(
          ownNode
              .map(node ->
                  stopped.whenCompleteAsync(
                      (done, failure) -> node.close(), Thread::startVirtualThread))
              .orElse(stopped),
          ended);
    }
    return stopped;
  }

  private CompletableFuture<Void> closeParts() {
    registrations.forEach(Registration::close);
    scope.close();
    return CompletableFuture.allOf(
        replica.close(),
        server.shutdown(),
        member.map(RegistryMember::close).orElse(CompletableFuture.allOf()));
  }

  /** The registry as a part of its node. Its store and checkpoints follow the list themselves. */
  private final class Part implements ClusterNode.Component {
    @Override
    public Spec spec() {
      return Spec.of(Spec.Data.NONE);
    }

    @Override
    public CompletableFuture<?> use(List<ListedNode> nodes) {
      return CompletableFuture.allOf();
    }

    @Override
    public CompletableFuture<Void> ready() {
      return member().follower.refresh().thenCompose(fresh -> ModelRegistry.this.ready());
    }

    @Override
    public CompletableFuture<Void> ended() {
      return ModelRegistry.this.ended();
    }

    @Override
    public void close() {
      ModelRegistry.this.close();
    }
  }
}
