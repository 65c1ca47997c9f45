package io.quorate.consensus.cluster;

import io.quorate.consensus.replica.Ends;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Futures;
import io.quorate.core.callback.Repetition;
import io.quorate.core.callback.Scope;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether a node of a cluster is ready, for {@link Cluster#ready} and the node's report
 * alike. Each component must answer, and must report that this node has its data.
 *
 * <p>A component is <em>pending</em> while it has never been ready on any node, and some nodes have
 * not opened it. It does not count then, so that a rolling update can add it. Thread-safe.
 */
final class Readiness {
  private static final Logger log = LoggerFactory.getLogger(Cluster.class);
  static final Repetition RULE = Repetition.pausing(50_000_000L, 1_000_000_000L);

  /** The time that nodes which start together have to open a component. */
  private static final long OPENING_NANOS = 10_000_000_000L;

  private static final long LOOK_NANOS = 2_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final Founding founding;

  /** Completes when this node is a member. */
  private final CompletableFuture<Void> joined;

  private final List<Part> parts = new CopyOnWriteArrayList<>();
  private volatile boolean closing;

  Readiness(
      Environment environment, Scope scope, Founding founding, CompletableFuture<Void> joined) {
    this.environment = environment;
    this.scope = scope;
    this.founding = founding;
    this.joined = joined;
  }

  /** One component on this node. */
  private final class Part {
    final String title;
    final Supplier<CompletableFuture<?>> condition;

    /** True once the component has been ready in this process. */
    volatile boolean met;

    /** Complete while the component is pending. */
    volatile CompletableFuture<Void> pending = new CompletableFuture<>();

    volatile String reason = "it is starting";

    Part(String title, Supplier<CompletableFuture<?>> condition) {
      this.title = title;
      this.condition = condition;
    }

    boolean isPending() {
      return !met && pending.isDone();
    }

    boolean isWatched() {
      return !met && parts.contains(this);
    }

    CompletableFuture<Void> attempt() {
      if (!parts.contains(this)) {
        return CompletableFuture.completedFuture(null);
      }
      return condition
          .get()
          .thenCompose(answered -> Admin.of(environment).report())
          .thenAccept(
              node -> {
                if (Openers.isUnready(node, title)) {
                  throw new RefusedException("this node has not caught up");
                }
                met = true;
              })
          .whenComplete(
              (done, failure) -> reason = failure == null ? "" : Failures.reason(failure));
    }

    CompletableFuture<?> await() {
      CompletableFuture<Void> ready =
          scope.repeat(this::attempt, RULE.after(failure -> !Ends.isHopeless(failure)));
      return met ? ready : CompletableFuture.anyOf(ready, pending);
    }

    /** Finds out in the background when the component is ready, and records that for all nodes. */
    void watch() {
      scope.then(
          scope.repeat(this::attempt, RULE.after(failure -> !Ends.isFinal(failure))),
          (done, failure) -> {
            if (met) {
              scope.then(founding.markBegun(title), (marked, closed) -> {});
            }
          });
      scope.later(OPENING_NANOS, this::look);
    }

    private void look() {
      if (isWatched()) {
        scope.then(
            founding.hasBegun(title).thenCompose(this::missingNodes),
            (missing, failure) -> {
              if (failure == null && !missing.isEmpty() && pending.complete(null)) {
                log.info(
                    "new component waits for other nodes component={} nodes={}", title, missing);
              } else if (failure == null && missing.isEmpty() && pending.isDone()) {
                pending = new CompletableFuture<>();
              }
              scope.later(LOOK_NANOS, this::look);
            });
      }
    }

    private CompletableFuture<List<NodeId>> missingNodes(boolean begun) {
      return begun
          ? CompletableFuture.completedFuture(List.of())
          : Openers.of(environment, founding.members(), title)
              .thenApply(openers -> openers.anyReady() ? List.of() : openers.missing());
    }
  }

  /**
   * Makes the component with {@code title}, which is {@code KIND/NAME}, count.
   *
   * @param condition completes when the component answers; is called again after a failure
   */
  Registration add(String title, Supplier<CompletableFuture<?>> condition) {
    Part part = new Part(title, condition);
    parts.add(part);
    scope.then(
        joined,
        (member, failure) -> {
          if (failure == null) {
            part.watch();
          }
        });
    return () -> parts.remove(part);
  }

  /** A wait until all components added so far are ready or pending. */
  Supplier<CompletableFuture<Void>> ofPresentParts() {
    List<Part> present = List.copyOf(parts);
    return () -> Futures.each(present, Part::await);
  }

  void closing() {
    closing = true;
  }

  Report report() {
    List<Part> waiting = parts.stream().filter(part -> !part.met && !part.isPending()).toList();
    return Report.of("ready", waiting.isEmpty() && !closing)
        .with(
            "reason",
            closing
                ? "the node is closing"
                : waiting.stream()
                    .findFirst()
                    .map(part -> part.title + ": " + part.reason)
                    .orElse(""))
        .with("opened", parts.stream().map(part -> part.title).toList())
        .with("pending", parts.stream().filter(Part::isPending).map(part -> part.title).toList());
  }
}
