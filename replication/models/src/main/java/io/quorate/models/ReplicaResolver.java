package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Address;
import io.quorate.resilience.balance.Replica;
import io.quorate.resilience.balance.Resolver;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Finds the replicas of a model for a {@link io.quorate.resilience.balance.LoadBalancer}. The
 * targets are the texts that they have {@linkplain ModelRegistry#advertise advertised}.
 *
 * <p>Each caller gets up to 20 ready replicas, those of its own zone first, and renews the list
 * every second. It keeps its last list while no member answers. Thread-safe.
 *
 * @since 0.2.0
 */
public final class ReplicaResolver implements Resolver<String>, Lifecycle {
  private static final long PERIOD_NANOS = 1_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final ReleaseDriverClient client;
  private final RegistryMessage.Resolve request;
  private final Registration registration;
  private final CompletableFuture<Void> found = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private volatile List<Replica<String>> replicas = List.of();
  private volatile Optional<String> problem = Optional.of("no member has answered yet");

  private ReplicaResolver(Environment environment, List<Address> members, String model) {
    this.environment = environment;
    this.scope =
        new Scope(environment.eventLoop(ModelRegistry.KIND), environment.clock(), "the resolver");
    this.client = new ReleaseDriverClient(environment, scope, members);
    this.request = new RegistryMessage.Resolve(model, environment.zone().orElse(""));
    this.registration = ClosingStage.COMPONENTS.add(environment, this::stop);
  }

  /**
   * Begins to follow the replicas of {@code model}. The resolver closes with its environment.
   *
   * @param environment needs no data directory, but a name that no other process has
   * @param members addresses of members, as for {@link ReplicaOptions#of}
   */
  public static ReplicaResolver open(Environment environment, String members, String model) {
    ModelNameValidator.require("model", model);
    ReplicaResolver resolver =
        new ReplicaResolver(
            Objects.requireNonNull(environment, "environment"),
            ReplicaOptions.of(members).members(),
            model);
    resolver.scope.later(0, resolver::ask);
    return resolver;
  }

  private void ask() {
    scope.then(
        client.ask(request).thenApply(RegistryMessage.Targets.class::cast),
        (answer, failure) -> {
          if (failure == null) {
            use(answer);
          } else {
            problem = Optional.of(FailureInspector.reason(failure));
          }
          scope.later(failure == null ? PERIOD_NANOS : client.backOff(), this::ask);
        });
  }

  /** A new driver knows few replicas at first, and these must not get all calls. */
  private void use(RegistryMessage.Targets answer) {

    client.learn(answer.members());
    if (answer.isComplete() || answer.targets().size() >= replicas.size()) {
      replicas =
          answer.targets().stream()
              .map(each -> Replica.of(each.target()).withZone(each.zone()))
              .distinct()
              .toList();
    }
    problem = Optional.empty();
    if (!replicas.isEmpty()) {
      found.complete(null);
    }
  }

  /**
   * Returns the last list, without waiting.
   *
   * @throws RefusedException with the reason, if no replica is known and the driver does not answer
   */
  @Override
  public List<Replica<String>> resolve() {
    List<Replica<String>> last = replicas;
    Optional<String> reason = problem;
    if (last.isEmpty() && reason.isPresent()) {
      throw new RefusedException("no replica of " + request.model() + " is known: " + reason.get());
    }
    return last;
  }

  /** Completes once a replica is known. */
  @Override
  public CompletableFuture<Void> ready() {
    return ReplyFuture.of(environment, scope.call(() -> found));
  }

  @Override
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment, ended);
  }

  @Override
  public void close() {
    registration.close();
    stop();
  }

  private CompletableFuture<Void> stop() {
    scope.close();
    ended.complete(null);
    return ended;
  }
}
