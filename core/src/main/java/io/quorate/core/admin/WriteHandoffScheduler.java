package io.quorate.core.admin;

import io.quorate.core.EventLoop;
import io.quorate.core.admin.checks.WriteHandoff;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Schedules the rounds in which the components of a node hand off the writes that only this node
 * may have. Concurrent requests share one round, which begins after all of them have arrived. Owned
 * by the scope.
 */
final class WriteHandoffScheduler {
  /** A request is answered after this time, while its round continues. */
  static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final Scope scope;

  /** The latest rounds of each component that is registered, by its title. */
  private final SortedMap<String, Rounds> rounds = new TreeMap<>();

  private final class Rounds {
    final WriteHandoff component;
    CompletableFuture<Void> last = CompletableFuture.allOf();

    /** True while {@link #last} waits for its predecessor. */
    boolean waiting;

    Rounds(WriteHandoff component) {
      this.component = component;
    }

    CompletableFuture<Void> next() {
      if (!waiting) {
        waiting = true;
        last =
            last.exceptionally(seenByItsCaller -> null).thenComposeAsync(earlier -> begin(), scope);
      }
      return last;
    }

    private CompletableFuture<Void> begin() {
      waiting = false;
      return component.handOffWrites().thenRun(() -> {});
    }
  }

  WriteHandoffScheduler(Scope scope) {
    this.scope = scope;
  }

  /** Completes with the reason for each of {@code components} that has not handed off in time. */
  CompletableFuture<SortedMap<String, String>> run(SortedMap<String, WriteHandoff> components) {
    rounds
        .entrySet()
        .removeIf(each -> !each.getValue().component.equals(components.get(each.getKey())));
    SortedMap<String, String> failures = new TreeMap<>();
    List<CompletableFuture<Void>> all = new ArrayList<>();
    components.forEach((title, component) -> {
      failures.put(title, "they are still being copied");
      all.add(
          rounds
              .computeIfAbsent(title, first -> new Rounds(component))
              .next()
              .handleAsync(
                  (done, failure) -> {
                    failures.compute(
                        title,
                        (same, earlier) ->
                            failure == null ? null : FailureInspector.reason(failure));
                    return null;
                  },
                  scope));
    });
    CompletableFuture<SortedMap<String, String>> result = new CompletableFuture<>();
    Runnable answer = () -> result.complete(new TreeMap<>(failures));
    EventLoop.Timer limit = scope.schedule(TIMEOUT.toNanos(), answer);
    scope.then(
        FutureCombinators.all(all),
        (done, failure) -> {
          limit.cancel();
          answer.run();
        });
    return result;
  }
}
