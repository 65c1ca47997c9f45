package io.quorate.models;

import io.quorate.core.future.FailureInspector;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.Tensors;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Routes each call to the version that is assigned to the call's user, and checks and counts the
 * answer. Thread-safe.
 */
final class PredictionRouter<I, O> {
  /** Stands for an absent check, whose place each version's {@link NanAnswerMonitor} takes. */
  static final Predicate<Object> NO_CHECK = _ -> true;

  private static final long REPLAY_NANOS = 60_000_000_000L;

  private final ModelServer<I, O> server;
  private final Predicate<? super O> check;
  private final RegistryContext context;

  PredictionRouter(ModelServer<I, O> server, Predicate<? super O> check, RegistryContext context) {
    this.server = server;
    this.check = check;
    this.context = context;
  }

  /** Calls a route that has a serving version. */
  CompletableFuture<ModelRegistry.Answer<O>> answer(
      ModelRoute route, String user, I input, Deadline deadline) {
    Call call = new Call(route, user, input, deadline);
    CompletableFuture<ModelRegistry.Answer<O>> answer =
        route
            .candidate()
            .map(trial -> call.during(trial, call.mainVersion(trial), false))
            .orElseGet(() -> call.main(false));
    answer.whenComplete((value, failure) -> {
      if (failure == null && !value.receipt().isEmpty()) {
        for (OutcomeReceipt receipt : OutcomeReceipt.parse(value.receipt())) {
          route.trials().forEach(trial -> trial.outcomes.answered(receipt));
        }
      }
      Verdict verdict = Verdict.of(answer);
      if (verdict.isAgainstTarget()) {
        route.traffic().failed(failure);
      }
      if (verdict.isAgainstTarget() || verdict == Verdict.ANSWERED) {
        route.traffic().ended(call, context.scope().nowNanos());
      }
    });
    return answer;
  }

  /** One input on its way through the trial of the candidate, and then that of the main version. */
  private final class Call implements ModelTrafficMonitor.Sample {
    final ModelRoute route;
    final String user;
    final I input;
    final Deadline deadline;
    final double candidatePercent;

    Call(ModelRoute route, String user, I input, Deadline deadline) {
      this.route = route;
      this.user = user;
      this.input = input;
      this.deadline = deadline;
      this.candidatePercent = route.candidate().map(ReplicaTrial::percent).orElse(0.0);
    }

    /** The receipt for an answer of {@code version}; empty outside trials. */
    String receipt(String version) {
      if (route.candidate().isEmpty() && route.probation().isEmpty()) {
        return "";
      }
      long wallMillis = context.environment().clock().wallMillis();
      List<OutcomeReceipt> receipts = new ArrayList<>();
      route
          .candidate()
          .flatMap(trial -> trial.outcomes.receipt(candidatePercent, version, user, wallMillis))
          .ifPresent(receipts::add);
      route
          .probation()
          .flatMap(trial -> trial.outcomes.receipt(trial.percent(), version, user, wallMillis))
          .ifPresent(receipts::add);
      return OutcomeReceipt.text(receipts);
    }

    CompletableFuture<ModelRegistry.Answer<O>> main(boolean isCopy) {
      return route
          .probation()
          .map(trial -> during(trial, version(trial.id.stable()), isCopy))
          .orElseGet(() -> attempt(this, route.status().serving().orElseThrow(), isCopy));
    }

    /** The stable version of a candidate, which may be on probation itself. */
    TrialCall.Version<O> mainVersion(ReplicaTrial candidate) {
      return new TrialCall.Version<>(this::main, route.timesOf(candidate.id.stable()));
    }

    CompletableFuture<ModelRegistry.Answer<O>> during(
        ReplicaTrial trial, TrialCall.Version<O> stable, boolean isCopy) {
      TrialCall<O> call =
          new TrialCall<>(context, trial, input, version(trial.id.version()), stable);
      return route.hasStable(trial)
          ? call.answer(trial.takes(user), isCopy, deadline)
          : call.answerAlone(isCopy);
    }

    TrialCall.Version<O> version(String version) {
      return new TrialCall.Version<>(
          isCopy -> attempt(this, version, isCopy), route.timesOf(version));
    }

    @Override
    public CompletableFuture<Void> compare(ReplicaTrial trial, ModelRoute now) {
      Call again =
          new Call(now, user, input, Deadline.afterNanos(REPLAY_NANOS, context.scope()::nowNanos));
      return new TrialCall<>(
              context,
              trial,
              input,
              again.version(trial.id.version()),
              again.version(trial.id.stable()))
          .compare();
    }
  }

  private CompletableFuture<ModelRegistry.Answer<O>> attempt(
      Call call, String version, boolean isCopy) {
    String name = call.route.status().name();
    long beganNanos = context.scope().nowNanos();
    CompletableFuture<O> request = server.predict(name, version, call.input, call.deadline);
    CompletableFuture<ModelRegistry.Answer<O>> attempt = new CompletableFuture<>();
    attempt.whenComplete((value, failure) -> {
      request.cancel(false);
      if (!isCopy) {
        call.route
            .loaded()
            .get(version)
            .meters
            .record(Verdict.of(attempt), context.scope().nowNanos() - beganNanos);
      }
    });
    request
        .thenApply(value -> {
          // Copies may repeat one input, and so are no sample of the version's answers.
          if (NO_CHECK.equals(check) && !isCopy) {
            requireNumbers(call, version, value);
          }
          return checked(call, version, value);
        })
        .whenComplete((value, failure) -> {
          if (failure == null) {
            attempt.complete(value);
          } else {
            attempt.completeExceptionally(FailureInspector.cause(failure));
          }
        });
    return attempt;
  }

  private void requireNumbers(Call call, String version, O value) {
    if (call.route.loaded().get(version).nans.rejects(call.input, value)) {
      throw new CallFailureText.RejectedAnswerException(
          "each answer of version "
              + version
              + " of "
              + call.route.status().name()
              + " has NaN and no finite number; release another version, or pass the registry a"
              + " check that allows NaN",
          null);
    }
  }

  private ModelRegistry.Answer<O> checked(Call call, String version, O value) {
    RuntimeException thrown = null;
    try {
      if (check.test(value)) {
        return new ModelRegistry.Answer<>(version, value, call.receipt(version));
      }
    } catch (RuntimeException e) {
      thrown = e;
    }
    String rejection =
        "the check has rejected an answer of version "
            + version
            + " of "
            + call.route.status().name()
            + (thrown == null ? "" : ": " + FailureInspector.reason(thrown));
    // Arithmetic passes NaN on, so the caller has caused such an answer.
    Optional<String> cause = nonFinite(value).flatMap(found -> nonFinite(call.input));
    throw cause.isPresent()
        ? new IllegalArgumentException("input " + cause.orElseThrow() + ", so " + rejection, thrown)
        : new CallFailureText.RejectedAnswerException(rejection, thrown);
  }

  private static Optional<String> nonFinite(Object value) {
    return value instanceof Tensors tensors ? tensors.firstNonFinite() : Optional.empty();
  }
}
