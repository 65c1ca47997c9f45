package io.quorate.models;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.Text;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Operable;
import io.quorate.core.callback.Reply;
import io.quorate.core.callback.Scope;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.codec.Codec;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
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

/**
 * The models of a cluster: publish a version on one node, release it, and every replica serves it.
 *
 * <pre>{@code
 * var models = ModelRegistry.open(cluster, files -> OnnxModel.open(files.path()));
 * models.publish("ranker", "7", Path.of("ranker.onnx")).join();
 * models.release("ranker", "7").join();
 * Tensors scores = models.predict("ranker", user, inputs, deadline).join();
 * }</pre>
 *
 * <p>Each node compares the versions that it has loaded with the agreed state, and repeats until
 * they agree. Predictions need no other node: a node that is cut off serves the last state that it
 * has seen, even after a restart. Names and versions have 1 to 64 of the characters {@code a-z A-Z
 * 0-9 . _ -}, and begin with a letter or digit. Thread-safe.
 *
 * <p>Changes fail with a {@link RefusedException} if they had no effect, and with an {@link
 * io.quorate.core.IndeterminateException} if they may have had one. Each may be repeated.
 *
 * @param <I> the type of inputs
 * @param <O> the type of answers
 */
public final class ModelRegistry<I, O> implements Lifecycle {
  /** The name of the store, the checkpoints and the election. */
  static final String NAME = "quorate-models";

  static final String KIND = "models";

  /** Loads a version from its files. May block and throw; a failed load is repeated. */
  @FunctionalInterface
  public interface Loader<I, O> {
    Model<I, O> load(ModelFiles files) throws Exception;
  }

  /** An answer, and the version that has computed it. */
  public record Answer<O>(String version, O value) {}

  private final Environment environment;
  private final RegistryOptions options;
  private final Scope scope;
  private final CheckpointStore checkpoints;
  private final Catalog catalog;
  private final VersionFiles files;
  private final ModelServer<I, O> server;
  private final Predictions<I, O> predictions;
  private final Replica replica;
  private final ReleaseDriver releases;
  private final List<Registration> registrations = new CopyOnWriteArrayList<>();
  private final AtomicBoolean closed = new AtomicBoolean();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  private ModelRegistry(
      Cluster cluster, Loader<I, O> loader, RegistryOptions options, Predicate<? super O> check) {
    this.environment = cluster.environment();
    this.options = options;
    this.checkpoints = CheckpointStore.open(cluster, NAME);
    this.scope = new Scope(environment.eventLoop(KIND), environment.clock(), "the model registry");
    this.catalog = new Catalog(cluster.store(NAME, Codec.STRING, Codec.BYTES));
    NodeTimer timer = new NodeTimer(environment, scope);
    this.files = new VersionFiles(environment, scope, timer, checkpoints, catalog);
    LoadMarks marks = new LoadMarks(environment, scope);
    Loadable<I, O> loadable = new Loadable<>(loader);
    this.server = ModelServer.open(loadable, options.serving(), scope::nowNanos, timer);
    registrations.add(environment.metrics().include(server.measuredAs(KIND)::samples));
    this.predictions = new Predictions<>(server, check, timer, scope::nowNanos);
    this.replica =
        new Replica(
            onChange ->
                new ServedModel.Host(
                    environment,
                    scope,
                    timer,
                    files,
                    marks,
                    server,
                    options.serving().maxBytes(),
                    loadable,
                    onChange),
            catalog,
            options.served());
    scope.execute(replica::begin);
    this.releases = new ReleaseDriver(cluster, scope, catalog, replica.copy());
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
    return open(cluster, loader, options, answer -> true);
  }

  /**
   * As {@link #open(Cluster, Loader, RegistryOptions)}, with a check of each answer.
   *
   * @param check rejects wrong answers, such as NaN. A rejected answer is a failure of its version,
   *     and reaches no caller
   */
  public static <I, O> ModelRegistry<I, O> open(
      Cluster cluster, Loader<I, O> loader, RegistryOptions options, Predicate<? super O> check) {
    ModelRegistry<I, O> registry =
        new ModelRegistry<>(
            Objects.requireNonNull(cluster, "cluster"),
            Objects.requireNonNull(loader, "loader"),
            Objects.requireNonNull(options, "options"),
            Objects.requireNonNull(check, "check"));
    Operable operations =
        new RegistryOperations(registry, registry.scope, registry.replica, registry.releases);
    registry.registrations.add(
        Admin.of(cluster.environment()).register(KIND, "registry", operations));
    registry.registrations.add(cluster.adopt(KIND, "registry", registry.new Part()));
    return registry;
  }

  /**
   * Publishes a file, or the files below a folder except hidden ones, as a version that has no
   * users yet. Lists the folder on this thread; otherwise as {@link #publish(String, String, Map)}.
   *
   * @throws IllegalArgumentException if there is no file at {@code path}
   */
  public CompletableFuture<Void> publish(String name, String version, Path path) {
    return publish(name, version, SourceFiles.at(Objects.requireNonNull(path, "path")));
  }

  /**
   * Publishes {@code content}, by the files' paths, as a version that has no users yet.
   *
   * @return completes once a majority of the nodes, and three at most, hold the files; in two zones
   *     if there are three or more. Is refused if the version was ever published with other content
   */
  public CompletableFuture<Void> publish(
      String name, String version, Map<String, ShardSource> content) {
    Names.check(name, version);
    Map<String, ShardSource> copy = Map.copyOf(content);
    if (copy.isEmpty()) {
      throw new IllegalArgumentException("content must have at least one file");
    }
    new TreeSet<>(copy.keySet()).forEach(Names::file);
    return reply(() -> seen(files.publish(name, version, copy, options.keep())));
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
      String name, String version, Function<VersionFiles, VersionFiles.Staging> staging) {
    Names.check(name, version);
    return reply(() -> seen(files.publish(name, version, staging.apply(files), options.keep())));
  }

  /** Releases a version with the {@linkplain ReleaseOptions#defaults default steps}. */
  public CompletableFuture<Void> release(String name, String version) {
    return release(name, version, ReleaseOptions.defaults());
  }

  /**
   * Gives a version to a growing share of the users, and then to all. The first version of a model
   * gets all users once it is loaded. The release continues if this node dies; the same call on
   * another node waits for it. Is refused while another version is on trial.
   *
   * @return completes when the version is the main one. Fails with a {@link RolledBackException} if
   *     most replicas cannot load the version, or if it fails more often or is slower than the main
   *     version
   */
  public CompletableFuture<Void> release(String name, String version, ReleaseOptions plan) {
    return reach(name, version, Objects.requireNonNull(plan, "plan"), false);
  }

  /**
   * Gives a version a share of the users that stays until {@link #release} or {@link #rollback}, as
   * for an A/B test. A version that fails or is slow is still rolled back.
   *
   * @param percent 0.01 to 100
   * @return completes when the version has its share; fails as a release does
   */
  public CompletableFuture<Void> split(String name, String version, double percent) {
    if (!(percent >= 0.01 && percent <= 100)) {
      throw new IllegalArgumentException("percent must be 0.01 to 100, was " + percent);
    }
    return reach(name, version, ReleaseOptions.defaults().withSteps(percent), true);
  }

  private CompletableFuture<Void> reach(
      String name, String version, ReleaseOptions plan, boolean stays) {
    Names.check(name, version);
    return reply(
        () ->
            begin(name, version, plan, stays)
                .thenComposeAsync(
                    begun ->
                        when(
                            name,
                            model ->
                                model.entry().hasReached(begun.releases(), version, stays)
                                    && model.hasTriedMain()),
                    scope));
  }

  CompletableFuture<ModelEntry> begin(
      String name, String version, ReleaseOptions plan, boolean stays) {
    Names.check(name, version);
    return seen(catalog.update(name, entry -> entry.releasing(version, plan, stays)));
  }

  /**
   * Takes all users away from a version. Those of a candidate return to the main version, and those
   * of the main version to the previous one. Changes nothing if the version has no users.
   *
   * @return completes once this node has switched, or has failed to load the previous version
   */
  public CompletableFuture<Void> rollback(String name, String version) {
    Names.check(name, version);
    return reply(
        () ->
            takeBack(name, version, "rolled back on " + environment.self())
                .thenComposeAsync(stored -> when(name, ServedModel::hasTriedMain), scope));
  }

  CompletableFuture<ModelEntry> takeBack(String name, String version, String reason) {
    Names.check(name, version);
    return seen(
        catalog.update(
            name, entry -> entry.rolledBack(version, reason, environment.clock().wallMillis())));
  }

  /** Waits until this node's copy of the catalog has the change. */
  private <T> CompletableFuture<T> seen(CompletableFuture<T> change) {
    return change.thenCompose(result -> replica.copy().refresh().thenApply(fresh -> result));
  }

  private CompletableFuture<Void> when(String name, Predicate<ServedModel> condition) {
    return replica.when(() -> replica.model(name).filter(condition).isPresent());
  }

  private CompletableFuture<Void> reply(Supplier<CompletableFuture<Void>> work) {
    return Reply.of(environment, scope.call(work));
  }

  /** As {@link #answer}, without the version. */
  public CompletableFuture<O> predict(String name, String user, I input, Deadline deadline) {
    CompletableFuture<Answer<O>> answer = answer(name, user, input, deadline);
    CompletableFuture<O> value = new CompletableFuture<>();
    answer.whenComplete(
        (result, failure) -> {
          if (failure == null) {
            value.complete(result.value());
          } else {
            value.completeExceptionally(failure);
          }
        });
    // A time-out that the caller sets on the future counts against the version.
    value.whenComplete(
        (result, failure) -> {
          if (failure != null) {
            answer.completeExceptionally(failure);
          }
        });
    return value;
  }

  /**
   * Computes an answer on this node, with the version of {@code user}. If a candidate fails, or
   * uses half of the remaining time, the main version answers.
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
    Optional<Route> route = route(name);
    Optional<ModelStatus> status = route.map(Route::status);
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

  private Optional<Route> route(String name) {
    Objects.requireNonNull(name, "name");
    return replica.routes().map(routes -> routes.get(name));
  }

  /** The version that {@code user} gets on this node now; empty if the node has none. */
  public Optional<String> versionOf(String name, String user) {
    Objects.requireNonNull(user, "user");
    return route(name)
        .flatMap(
            route ->
                route
                    .trial()
                    .map(trial -> trial.router().versionOf(user))
                    .or(route.status()::serving));
  }

  /** The models as this node knows them, sorted by name. Asks no other node. */
  public List<ModelStatus> models() {
    return replica.routes().stream()
        .flatMap(routes -> routes.values().stream())
        .map(Route::status)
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
   * load the candidates that have users. After a restart it needs no other node, and the versions
   * may be out of date; {@link Cluster#ready} also waits for the present state.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return reply(() -> replica.when(replica::isReady));
  }

  @Override
  public CompletableFuture<Void> ended() {
    return Reply.ofEnd(environment, ended);
  }

  /**
   * Stops serving, and closes each model after its last batch. Releases continue on other nodes.
   */
  @Override
  public void close() {
    if (closed.compareAndSet(false, true)) {
      registrations.forEach(Registration::close);
      scope.close();
      releases.close();
      scope.finish(replica::close);
      scope.then(
          CompletableFuture.allOf(server.shutdown(), checkpoints.shutdown()),
          (done, failure) -> {
            if (failure == null) {
              ended.complete(null);
            } else {
              ended.completeExceptionally(failure);
            }
          });
    }
  }

  /** The registry as a part of its node. Its store and checkpoints follow the list themselves. */
  private final class Part implements ClusterNode.Component {
    @Override
    public CompletableFuture<?> use(List<ListedNode> nodes) {
      return CompletableFuture.allOf();
    }

    @Override
    public CompletableFuture<Void> ready() {
      return replica.copy().refresh().thenCompose(fresh -> ModelRegistry.this.ready());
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
