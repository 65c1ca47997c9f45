package io.quorate.consensus.cluster;

import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.HealthEvaluator;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Waits once until a component has its data on this node. Thread-safe. */
final class ComponentStartup {
  static final StepRetryRule RULE = StepRetryRule.pausing(50_000_000L, 1_000_000_000L);

  private static final Logger log = LoggerFactory.getLogger(Cluster.class);

  /** The time that nodes which start together have to open a component. */
  private static final long OPENING_NANOS = 10_000_000_000L;

  private static final long SURVEY_NANOS = 2_000_000_000L;

  private final ClusterContext context;
  private final SharedSurvey surveys;
  private final ComponentId id;

  /** Completes when the component answers; is called again after a failure. */
  private final Supplier<CompletableFuture<?>> answers;

  private volatile boolean finished;
  private volatile boolean cancelled;

  /** Complete while the component waits for nodes that have not opened it. */
  private volatile CompletableFuture<Void> excused = new CompletableFuture<>();

  /** The newest check for {@link #await}, and the one after which it begins. Guarded by this. */
  private CompletableFuture<Void> lastCheck = CompletableFuture.allOf();

  private CompletableFuture<Void> previousCheck = lastCheck;

  private volatile boolean isNew;
  private volatile String reason = "it is starting";

  ComponentStartup(
      ClusterContext context,
      SharedSurvey surveys,
      ComponentId id,
      Supplier<CompletableFuture<?>> answers) {
    this.context = context;
    this.surveys = surveys;
    this.id = id;
    this.answers = answers;
  }

  ComponentId id() {
    return id;
  }

  String reason() {
    return reason;
  }

  boolean isAwaited() {
    return !finished && !excused.isDone();
  }

  /** Returns whether the component has never been ready on any node, and waits for other nodes. */
  boolean isPending() {
    return !finished && excused.isDone() && isNew;
  }

  /** Begins to wait in the background. Call this once the node is a member. */
  void begin() {
    // The component's own end reports a failure.
    context
        .scope()
        .then(
            context
                .scope()
                .repeat(
                    this::attempt, RULE.after(failure -> !FinalFailureClassifier.isFinal(failure))),
            (done, stopped) -> {});
    context.scope().later(OPENING_NANOS, this::survey);
  }

  /** Completes when the component serves now, or is excused. */
  CompletableFuture<?> await() {
    CompletableFuture<Void> ready = nextCheck().copy();
    return finished ? ready : CompletableFuture.anyOf(ready, excused);
  }

  /** A check that begins after this call. All callers during one check share the next one. */
  private synchronized CompletableFuture<Void> nextCheck() {
    if (previousCheck.isDone()) {
      previousCheck = lastCheck;
      lastCheck =
          previousCheck.exceptionally(seenByItsCallers -> null).thenCompose(ended -> check());
    }
    return lastCheck;
  }

  private CompletableFuture<Void> check() {
    return context
        .scope()
        .repeat(this::attempt, RULE.after(failure -> !FinalFailureClassifier.isHopeless(failure)));
  }

  void cancel() {
    cancelled = true;
  }

  private CompletableFuture<Void> attempt() {
    if (cancelled) {
      return CompletableFuture.allOf();
    }
    NodeId self = context.environment().self();
    return answers
        .get()
        .thenCompose(answered -> context.observer().surveyOwn(id))
        .thenCompose(own -> {
          if (!own.isUp(self.value())
              || !own.parts(id).stream().allMatch(part -> part.status().isReady())) {
            throw new RefusedException("this node has not caught up");
          }
          return finished ? CompletableFuture.allOf() : context.catalog().activate(id);
        })
        .thenRun(() -> finished = true)
        .whenComplete(
            (done, failure) -> reason = failure == null ? "" : FailureInspector.reason(failure));
  }

  private void survey() {
    if (finished || cancelled || id.equals(ComponentKinds.COORDINATION_GROUP)) {
      return;
    }
    context
        .scope()
        .then(
            context
                .catalog()
                .store()
                .entry(id)
                .thenCombine(
                    surveys.recent(),
                    (entry, survey) -> {
                      isNew = entry.filter(its -> its.phase() == Phase.CREATING).isPresent();
                      return HealthEvaluator.awaitedOpeners(survey, id, isNew);
                    }),
            (missing, failure) -> {
              if (failure == null && !missing.isEmpty() && excused.complete(null)) {
                log.info("component waits for other nodes component={} nodes={}", id, missing);
              } else if (failure == null && missing.isEmpty() && excused.isDone()) {
                excused = new CompletableFuture<>();
              }
              context.scope().later(SURVEY_NANOS, this::survey);
            });
  }
}
