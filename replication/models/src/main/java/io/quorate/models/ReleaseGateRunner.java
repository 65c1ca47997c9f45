package io.quorate.models;

import io.quorate.core.Metrics;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.Storage;
import io.quorate.models.ModelCatalog.Standing;
import io.quorate.models.ModelResults.Decision;
import io.quorate.models.core.ModelEntry;
import io.quorate.resilience.serving.Model;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Begins releases, after the gate on the member that was asked. The release is stored only
 * afterwards, so no other node can continue it unscored. The versions are loaded one at a time from
 * copies of their own, outside the model server. Owned by the scope.
 */
final class ReleaseGateRunner<I, O> {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final String FOLDER = LocalModelFileStore.WORK + "/gate";

  private static final String SCORE = "model_gate_score";

  private final RegistryContext context;
  private final Scope scope;
  private final Storage storage;
  private final LocalModelFileStore local;
  private final ModelRegistry.Loader<I, O> loader;
  private final Optional<ReleaseGate<I, O>> registryGate;
  private long copies;

  /** The samples of each model's last gate on this member. Also read by other threads. */
  private final Map<String, Map<List<String>, Double>> samples = new ConcurrentHashMap<>();

  /**
   * A call that would give users to a version.
   *
   * @param stays true for a split
   * @param isOnce true if an earlier outcome of the version stands
   */
  record Request(String name, String version, ReleaseOptions plan, boolean stays, boolean isOnce) {
    Request {
      ModelNameValidator.check(name, version);
      Objects.requireNonNull(plan, "plan");
    }

    boolean isSettledIn(ModelEntry entry) {
      return isOnce && entry.hasOutcome(version);
    }

    ModelEntry applyTo(ModelEntry entry) {
      return entry.releasing(version, plan, stays);
    }
  }

  /** The scores of a version and of the main one; NaN for a main version without a score. */
  private record Scores(double own, double main) {}

  ReleaseGateRunner(
      RegistryContext context,
      LocalModelFileStore local,
      ModelRegistry.Loader<I, O> loader,
      Optional<ReleaseGate<I, O>> registryGate) {
    this.registryGate = registryGate;
    this.context = context;
    this.scope = context.scope();
    this.storage = context.environment().storage();
    this.local = local;
    this.loader = loader;
  }

  Registration measure(Metrics metrics) {
    metrics.describe(SCORE, "The scores of both versions at a model's last gate on this member.");
    scope.execute(() -> context.copy().listen(() -> samples.keySet().removeIf(this::isDeleted)));
    return metrics.include(() -> {
      Map<List<String>, Double> all = new HashMap<>();
      samples.values().forEach(all::putAll);
      return all;
    });
  }

  private boolean isDeleted(String name) {
    return context.copy().find(name).filter(listing -> listing.entry().isDeleted()).isPresent();
  }

  /**
   * Stores the release, or the refusal of its gate.
   *
   * @param own the gate of this call, which takes the place of the registry's
   */
  CompletableFuture<ModelEntry> begin(
      RegistryMember member, Request request, Optional<ReleaseGate<I, O>> own) {
    Predicate<Standing> needsScore =
        now ->
            !request.isSettledIn(now.entry())
                && !now.entry().isMain(request.version)
                && (own.isPresent() || (registryGate.isPresent() && !isCleared(now, request)));
    return member
        .update(
            request.name, request.version, now -> needsScore.test(now) ? now : admit(now, request))
        .thenComposeAsync(
            now ->
                needsScore.test(now)
                    ? new Attempt(member, request, own.or(() -> registryGate).orElseThrow())
                        .begin(now.entry())
                    : CompletableFuture.completedFuture(now.entry()),
            scope);
  }

  /** A candidate that has passed was compared with the present main version. */
  private static boolean isCleared(Standing now, Request request) {
    return now.is(Decision.OVERRIDDEN)
        || (now.is(Decision.PASSED)
            && now.entry().candidate().equals(Optional.of(request.version)));
  }

  private static Standing admit(Standing now, Request request) {
    if (request.isSettledIn(now.entry())) {
      return now;
    }
    ModelEntry next = request.applyTo(now.entry());
    if (now.is(Decision.REFUSED) && !now.entry().isMain(request.version)) {
      throw new RefusedException(
          "version %s of %s has failed its gate: %s. Release it through a gate again, or override"
                  .formatted(
                      request.version, request.name, now.verdict().orElseThrow().gate().detail())
              + " the refusal with overrideGate or quorate release --override-gate");
    }
    return now.with(next);
  }

  /** Lets a version get users without a score. */
  CompletableFuture<?> override(RegistryMember member, String name, String version, String origin) {
    ModelNameValidator.check(name, version);
    long wallMillis = context.environment().clock().wallMillis();
    return member.update(
        name,
        version,
        now -> {
          now.entry().requireKept(version);
          return now.is(Decision.OVERRIDDEN)
              ? now
              : new Standing(
                  now.entry(),
                  Optional.of(GateVerdict.overridden(version, now.verdict(), origin, wallMillis)));
        });
  }

  /** One pass through a gate. */
  private final class Attempt {
    private final RegistryMember member;
    private final Request request;
    private final String version;
    private final ReleaseGate<I, O> gate;

    /** Fails at the gate's timeout. */
    private final CompletableFuture<Scores> scores = new CompletableFuture<>();

    Attempt(RegistryMember member, Request request, ReleaseGate<I, O> gate) {
      this.member = member;
      this.request = request;
      this.version = request.version;
      this.gate = gate;
    }

    /** Scores the versions, and stores either the release or its refusal. */
    CompletableFuture<ModelEntry> begin(ModelEntry before) {
      // A release that would be refused anyway needs no scores.
      request.applyTo(before);
      Runnable expire =
          () ->
              scores.completeExceptionally(
                  new TimeoutException("no score after " + gate.timeout()));
      Runnable cancel = scope.later(gate.timeout().toNanos(), expire)::cancel;
      scores.whenComplete((found, failure) -> cancel.run());
      FutureCombinators.pipe(compare(before), scores);
      return scores
          .exceptionally(this::refuse)
          .thenComposeAsync(
              found -> {
                record(before, found);
                return member.update(request.name, version, now -> decide(before, now, found));
              },
              scope)
          .thenApply(Standing::entry);
    }

    private Scores refuse(Throwable failure) {
      throw new RefusedException(
          "the gate of version "
              + version
              + " of "
              + request.name
              + " has failed: "
              + FailureInspector.reason(failure),
          FailureInspector.cause(failure));
    }

    private void record(ModelEntry before, Scores found) {
      Map<List<String>, Double> both = new HashMap<>();
      both.put(List.of(SCORE, "model", request.name, "version", version), found.own);
      before
          .main()
          .ifPresent(
              main -> both.put(List.of(SCORE, "model", request.name, "version", main), found.main));
      samples.put(request.name, both);
    }

    private Standing decide(ModelEntry before, Standing standing, Scores found) {
      ModelEntry now = standing.entry();
      if (now.isMain(version) || request.isSettledIn(now)) {
        return standing;
      } else if (!now.main().equals(before.main())) {
        throw new RefusedException(
            "the main version of " + now.name() + " has changed during the gate; release again");
      }
      long wallMillis = context.environment().clock().wallMillis();
      boolean passes = gate.admits(found.own, found.main);
      boolean isCompared = Double.isFinite(found.own) && Double.isFinite(found.main);
      String detail =
          ModelEntry.Event.GATE_SCORES
              + (float) found.own
              + (isCompared
                  ? ", against " + (float) found.main + " of version " + now.main().orElseThrow()
                  : "");
      GateVerdict verdict =
          new GateVerdict(
              new ModelResults.Gate(
                  version,
                  passes ? Decision.PASSED : Decision.REFUSED,
                  Instant.ofEpochMilli(wallMillis),
                  detail,
                  OptionalDouble.of(found.own),
                  Double.isNaN(found.main)
                      ? OptionalDouble.empty()
                      : OptionalDouble.of(found.main)),
              passes ? standing.verdict().map(GateVerdict::refusalMillis).orElse(0L) : wallMillis);
      return new Standing(
          passes ? request.applyTo(now) : now.refused(version, detail, wallMillis),
          Optional.of(verdict));
    }

    private CompletableFuture<Scores> compare(ModelEntry entry) {
      return score(entry, version)
          .thenComposeAsync(
              own -> scoreOfMain(entry).thenApply(main -> new Scores(own, main)), scope);
    }

    /** NaN if there is no main version, or if it cannot take the inputs of another signature. */
    private CompletableFuture<Double> scoreOfMain(ModelEntry entry) {
      if (entry.main().isEmpty() || scores.isDone()) {
        return CompletableFuture.completedFuture(Double.NaN);
      }
      return score(entry, entry.main().get())
          .exceptionallyCompose(failure -> {
            if (request.plan.allowsSignatureChange()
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
        double score = gate.scorer().score(model);
        log.info("gate scores name={} version={} score={}", files.name(), files.version(), score);
        return score;
      }
    }
  }
}
