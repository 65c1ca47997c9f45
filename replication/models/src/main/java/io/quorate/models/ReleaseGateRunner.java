package io.quorate.models;

import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.Storage;
import io.quorate.models.core.ModelEntry;
import io.quorate.resilience.serving.ForwardingModel;
import io.quorate.resilience.serving.Model;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies a {@link ReleaseGate} on the member that was asked to release. The release is stored only
 * afterwards, so no other node can continue it unscored. The versions are loaded one at a time from
 * copies of their own, outside the model server. Owned by the scope.
 */
final class ReleaseGateRunner<I, O> {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final String FOLDER = LocalModelFileStore.WORK + "/gate";

  private final RegistryContext context;
  private final Scope scope;
  private final Storage storage;
  private final LocalModelFileStore local;
  private final ModelRegistry.Loader<I, O> loader;
  private long copies;

  ReleaseGateRunner(
      RegistryContext context, LocalModelFileStore local, ModelRegistry.Loader<I, O> loader) {
    this.context = context;
    this.scope = context.scope();
    this.storage = context.environment().storage();
    this.local = local;
    this.loader = loader;
  }

  /** Checks each answer as a model server does, so that no invalid answer is scored. */
  private static final class CheckedModel<I, O> extends ForwardingModel<I, O> {
    CheckedModel(Model<I, O> model) {
      super(model);
    }

    @Override
    public List<O> predict(List<I> inputs, CompletionStage<Void> abandoned) {
      List<O> answers = super.predict(inputs, abandoned);
      answers.forEach(this::checkAnswer);
      return answers;
    }
  }

  /** One call of {@code release}. */
  final class Attempt {
    private final RegistryMember member;
    private final String version;
    private final ReleaseOptions plan;
    private final ReleaseGate<I, O> gate;
    private final boolean isOnce;

    /** Completes with the gate's objection, or fails at its timeout. */
    private final CompletableFuture<Optional<String>> verdict = new CompletableFuture<>();

    Attempt(
        RegistryMember member,
        String version,
        ReleaseOptions plan,
        ReleaseGate<I, O> gate,
        boolean isOnce) {
      this.member = member;
      this.version = version;
      this.plan = plan;
      this.gate = gate;
      this.isOnce = isOnce;
    }

    /** Scores the versions, and stores either the release or its refusal. */
    CompletableFuture<ModelEntry> begin(ModelEntry before) {
      // A release that would be refused anyway needs no scores.
      before.releasing(version, plan, false);
      Runnable expire =
          () ->
              verdict.completeExceptionally(
                  new TimeoutException("no score after " + gate.timeout()));
      Runnable cancel = scope.later(gate.timeout().toNanos(), expire)::cancel;
      verdict.whenComplete((objection, failure) -> cancel.run());
      FutureCombinators.pipe(compare(before), verdict);
      return verdict
          .exceptionally(failure -> refuse(before, failure))
          .thenComposeAsync(
              objection -> member.update(before.name(), now -> decide(before, now, objection)),
              scope);
    }

    private Optional<String> refuse(ModelEntry before, Throwable failure) {
      throw new RefusedException(
          "the gate of version "
              + version
              + " of "
              + before.name()
              + " has failed: "
              + FailureInspector.reason(failure),
          FailureInspector.cause(failure));
    }

    private ModelEntry decide(ModelEntry before, ModelEntry now, Optional<String> objection) {
      if (now.isMain(version) || (isOnce && now.hasOutcome(version))) {
        return now;
      } else if (!now.main().equals(before.main())) {
        throw new RefusedException(
            "the main version of " + now.name() + " has changed during the gate; release again");
      }
      return objection.isPresent()
          ? now.refused(version, objection.get(), context.environment().clock().wallMillis())
          : now.releasing(version, plan, false);
    }

    private CompletableFuture<Optional<String>> compare(ModelEntry entry) {
      return score(entry, version)
          .thenComposeAsync(
              own ->
                  scoreOfMain(entry)
                      .thenApply(main -> gate.objection(own, entry.main().orElse(""), main)),
              scope);
    }

    /** NaN if there is no main version, or if it cannot take the inputs of another signature. */
    private CompletableFuture<Double> scoreOfMain(ModelEntry entry) {
      if (entry.main().isEmpty() || verdict.isDone()) {
        return CompletableFuture.completedFuture(Double.NaN);
      }
      return score(entry, entry.main().get())
          .exceptionallyCompose(failure -> {
            if (plan.allowsSignatureChange()
                && FailureInspector.cause(failure) instanceof IllegalArgumentException) {
              log.warn("gate cannot score the main version name={}", entry.name(), failure);
              return CompletableFuture.completedFuture(Double.NaN);
            }
            return CompletableFuture.failedFuture(failure);
          });
    }

    /** A scorer that outlasts the timeout keeps its model and its files until it returns. */
    private CompletableFuture<Double> score(ModelEntry entry, String scored) {
      if (copies == 0) {
        local.tidy(() -> StorageStreams.deleteAll(storage, FOLDER));
      }
      String folder = FOLDER + "/" + copies++;
      return member
          .files
          .extract(entry.name() + "/" + scored, entry.versions().get(scored), folder)
          .thenApply(
              manifest -> new ModelFiles(storage, folder, entry.name(), scored, manifest.sizes()))
          .thenCompose(
              files -> scope.<Double>blocking(context.timer().executor(), () -> score(files)))
          .whenComplete(
              (score, failure) -> local.tidy(() -> StorageStreams.deleteAll(storage, folder)));
    }

    private double score(ModelFiles files) throws Exception {
      try (Model<I, O> model =
          Objects.requireNonNull(loader.load(files), "the loader returned null")) {
        double score = gate.scorer().score(new CheckedModel<>(model));
        log.info("gate scores name={} version={} score={}", files.name(), files.version(), score);
        return score;
      }
    }
  }
}
