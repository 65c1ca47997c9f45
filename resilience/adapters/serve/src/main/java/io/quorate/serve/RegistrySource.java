package io.quorate.serve;

import io.quorate.core.RefusedException;
import io.quorate.inference.InferenceCall;
import io.quorate.inference.ModelSource;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ModelStatus;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.ModelServer;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Lets an {@link io.quorate.inference.InferenceServer} serve a registry. Each user gets the version
 * that the registry assigns, and a request may name any version that is loaded here. Such requests
 * keep a former version loaded, unless it was rolled back. Thread-safe.
 *
 * @param <I> the type of inputs
 * @param <O> the type of answers
 */
public final class RegistrySource<I, O> implements ModelSource<I, O> {
  private final ModelRegistry<I, O> registry;

  /** Stays complete, so that the first release of another model takes no replica out of service. */
  private final CompletableFuture<Void> ready;

  private final boolean takesOutcomes;

  private RegistrySource(
      ModelRegistry<I, O> registry, CompletableFuture<Void> ready, boolean takesOutcomes) {
    this.takesOutcomes = takesOutcomes;
    this.registry = registry;
    this.ready = ready;
  }

  /** Creates a source. Leave the server's repository calls off: only the registry may load. */
  public static <I, O> RegistrySource<I, O> of(ModelRegistry<I, O> registry) {
    return new RegistrySource<>(registry, registry.ready(), false);
  }

  /** Creates a source that is not ready before {@code joined} has completed too. */
  static <I, O> RegistrySource<I, O> after(
      CompletableFuture<?> joined, ModelRegistry<I, O> registry) {
    return new RegistrySource<>(registry, CompletableFuture.allOf(joined, registry.ready()), false);
  }

  /**
   * Creates a source that gives receipts to HTTP clients, and takes their outcomes. Any client that
   * reaches the server can then cause a rollback.
   *
   * @since 0.4.0
   */
  public RegistrySource<I, O> withOutcomes() {
    return new RegistrySource<>(registry, ready, true);
  }

  @Override
  public boolean reportOutcome(String model, String receipt, double outcome) {
    return takesOutcomes
        ? registry.reportOutcome(model, receipt, outcome)
        : ModelSource.super.reportOutcome(model, receipt, outcome);
  }

  @Override
  public ModelServer<I, O> server() {
    return registry.server();
  }

  @Override
  public CompletableFuture<Boolean> isReady() {
    return CompletableFuture.completedFuture(hasStarted() && !server().isClosed());
  }

  private boolean hasStarted() {
    return ready.isDone() && !ready.isCompletedExceptionally();
  }

  private Optional<ModelStatus> status(String model) {
    return registry.models().stream().filter(status -> status.name().equals(model)).findAny();
  }

  private List<String> loaded(String model) {
    return status(model).map(ModelStatus::loaded).orElse(List.of());
  }

  @Override
  public CompletableFuture<List<String>> versions(String model) {
    return CompletableFuture.completedFuture(loaded(model));
  }

  @Override
  public boolean offers(String model, String version) {
    return registry.retain(model, version);
  }

  @Override
  public CompletableFuture<String> versionOf(String model, String user) {
    return registry
        .versionOf(model, user)
        .map(CompletableFuture::completedFuture)
        .orElseGet(() -> CompletableFuture.failedFuture(absence(model)));
  }

  private Exception absence(String model) {
    return hasStarted() && status(model).flatMap(ModelStatus::main).isEmpty()
        ? new NoSuchFileException(model, null, "no version is released")
        : new RefusedException("this replica has not loaded " + model + " yet");
  }

  @Override
  public CompletableFuture<Answer<O>> answer(
      String model, String version, String user, I input, Deadline deadline) {
    CompletableFuture<ModelRegistry.Answer<O>> call = registry.answer(model, user, input, deadline);
    CompletableFuture<Answer<O>> answer =
        call.thenApply(given ->
                new Answer<>(given.version(), given.value(), takesOutcomes ? given.receipt() : ""))
            .exceptionallyCompose(failure -> CompletableFuture.failedFuture(shown(failure)));
    answer.whenComplete((value, failure) -> call.cancel(false));
    return answer;
  }

  /** The server hides the text of a model's failure from clients, but not that of its own check. */
  private static Throwable shown(Throwable thrown) {
    Throwable failure = thrown instanceof CompletionException ? thrown.getCause() : thrown;
    return failure instanceof IllegalStateException
            && failure.getCause() instanceof NonFiniteAnswerException
        ? InferenceCall.refusal(500, failure.getMessage())
        : thrown;
  }
}
