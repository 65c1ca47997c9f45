package io.quorate.spring;

import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates or changes the declared topics, and subscribes the listeners once the node is ready. Each
 * step is repeated until it succeeds, since the other members may start much later. The topics are
 * declared again after each restore. Used for one start. Thread-safe.
 */
final class TopicStartup {
  private static final Logger log = LoggerFactory.getLogger(TopicStartup.class);
  private static final int OK = 200;
  private static final int FAILURES_BEFORE_WARNING = 100;

  /** The pauses for which a drain awaits the broker after the last message has been handled. */
  private static final int IDLE_PAUSES = 20;

  private static final Executor SOON =
      CompletableFuture.delayedExecutor(100, TimeUnit.MILLISECONDS, Runnable::run);

  private final MessageBus bus;
  private final Optional<TopicSettingsReconciler> settings;
  private final NodeAdminHolder admin;

  /** The latest attempt of each listener. Guarded by this, as are the next four fields. */
  private final Map<ListenerMethod, CompletableFuture<Subscription>> subscriptions =
      new LinkedHashMap<>();

  /** The drain of each listener's latest pause. */
  private final Map<ListenerMethod, CompletableFuture<Void>> pauses = new LinkedHashMap<>();

  /** The latest step on the topics. These steps run one after another. */
  private CompletableFuture<?> declared = CompletableFuture.allOf();

  private Optional<Registration> restoreWatch = Optional.empty();
  private boolean stopped;
  private volatile String obstacle = "the topics are not reachable yet";

  /** Identifies the latest restore that came before the topics were declared. */
  private volatile long lastRestore;

  TopicStartup(MessageBus bus, Optional<TopicSettingsReconciler> settings, NodeAdminHolder admin) {
    this.bus = bus;
    this.settings = settings;
    this.admin = admin;
  }

  /** Completes once all listeners are subscribed. Fails if no repetition can help. */
  CompletableFuture<?> begin(List<TopicDeclaration> topics, List<ListenerMethod> listeners) {
    List<TopicDeclaration> ordered = new ArrayList<>(topics);
    // A topic would create its dead-letter topic with other options than the declared ones.
    ordered.sort(Comparator.comparingInt(topic -> deadLetterHops(topic, topics)));
    CompletableFuture<?> steps = declareAll(ordered);
    if (!listeners.isEmpty()) {
      steps = steps.thenCompose(done -> repeat(this::requireReadyNode));
    }
    for (ListenerMethod listener : listeners) {
      steps = steps.thenCompose(done -> resume(listener));
    }
    return steps;
  }

  private synchronized CompletableFuture<?> declareAll(List<TopicDeclaration> topics) {
    declared = bus.ready();
    settings.ifPresent(its -> {
      declared = declared.thenCompose(_ -> repeat(() -> noteRestore(its)));
      restoreWatch = Optional.of(its.watchRestores(() -> declareIfRestored(its, topics)));
    });
    for (TopicDeclaration topic : topics) {
      declared = declared.thenCompose(_ -> declare(topic));
    }
    return declared;
  }

  private CompletableFuture<Void> noteRestore(TopicSettingsReconciler reconciler) {
    return reconciler.lastRestore().thenAccept(version -> lastRestore = version);
  }

  private synchronized void declareIfRestored(
      TopicSettingsReconciler reconciler, List<TopicDeclaration> topics) {
    declared =
        declared.thenCompose(_ -> {
          long known = lastRestore;
          return repeat(() -> noteRestore(reconciler))
              .thenCompose(
                  _ -> lastRestore == known ? CompletableFuture.allOf() : declareAgain(topics));
        });
  }

  private CompletableFuture<Void> declareAgain(List<TopicDeclaration> topics) {
    CompletableFuture<Void> steps = CompletableFuture.allOf();
    for (TopicDeclaration topic : topics) {
      steps =
          steps
              .thenCompose(_ -> declare(topic))
              .exceptionally(failure -> {
                log.error("settings not applied after a restore topic={}", topic.name(), failure);
                return null;
              });
    }
    return steps;
  }

  private CompletableFuture<Void> declare(TopicDeclaration topic) {
    return settings
        .map(its -> repeat(() -> its.apply(topic)))
        .orElseGet(CompletableFuture::allOf)
        .thenCompose(_ -> repeat(() -> create(topic)));
  }

  /** The reason why the latest step has not succeeded. */
  String obstacle() {
    return obstacle;
  }

  /** Returns whether the bus has ended the subscription of a listener. */
  synchronized boolean hasLostListener() {
    return !stopped
        && subscriptions.values().stream()
            .filter(each -> each.isDone() && !each.isCompletedExceptionally())
            .anyMatch(each -> !each.join().isOpen());
  }

  private static int deadLetterHops(TopicDeclaration first, List<TopicDeclaration> topics) {
    int hops = 0;
    for (Optional<TopicDeclaration> topic = Optional.of(first);
        topic.isPresent() && hops <= topics.size();
        hops++) {
      String next = topic.get().options().redelivery().deadLetterTopic().orElse("");
      topic = topics.stream().filter(each -> each.name().equals(next)).findFirst();
    }
    return hops;
  }

  private CompletableFuture<Void> create(TopicDeclaration topic) {
    return bus.create(topic.name(), topic.options())
        .exceptionallyCompose(failure ->
            bus.topics(topic.name())
                .exceptionally(unknown -> List.of())
                .thenCompose(found ->
                    found.isEmpty()
                        ? CompletableFuture.failedFuture(failure)
                        : adopt(topic, found.get(0).options(), failure)));
  }

  /** An undeclared dead-letter topic has been created with one partition. */
  private static CompletableFuture<Void> adopt(
      TopicDeclaration topic, TopicOptions existing, Throwable refusal) {
    if (topic.acceptsPartitionsOf(existing)) {
      return CompletableFuture.allOf();
    }
    return CompletableFuture.failedFuture(
        topic.conflictWith(existing).<Throwable>map(IllegalStateException::new).orElse(refusal));
  }

  /** A listener that began earlier would spend its deliveries on stores that do not serve yet. */
  private CompletableFuture<?> requireReadyNode() {
    if (admin.get().isEmpty()) {
      return CompletableFuture.allOf();
    }
    return admin
        .get()
        .get()
        .page("/ready")
        .thenAccept(page -> {
          if (page.status() != OK) {
            throw new RefusedException(page.body().strip());
          }
        });
  }

  /** Called under the lock. A failed attempt has left no subscription. */
  private CompletableFuture<?> subscribe(ListenerMethod listener) {
    subscriptions.values().removeIf(CompletableFuture::isCompletedExceptionally);
    return listener.isPaused()
        ? CompletableFuture.allOf()
        : subscriptions.computeIfAbsent(listener, ListenerMethod::subscribe);
  }

  /** Subscribes {@code listener} unless it is paused, after the calls from before its pause. */
  synchronized CompletableFuture<Void> resume(ListenerMethod listener) {
    return pauses
        .getOrDefault(listener, CompletableFuture.allOf())
        .exceptionally(_ -> null)
        .thenCompose(_ -> repeat(() -> subscribe(listener)));
  }

  synchronized CompletableFuture<Void> pause(ListenerMethod listener, Duration timeout) {
    CompletableFuture<Subscription> subscription = subscriptions.remove(listener);
    if (subscription != null) {
      pauses.put(
          listener,
          subscription
              .exceptionally(_ -> null)
              .thenCompose(open -> open == null ? CompletableFuture.allOf() : open.drain(timeout)));
    }
    return pauses.getOrDefault(listener, CompletableFuture.allOf()).copy();
  }

  private CompletableFuture<Void> repeat(Supplier<CompletableFuture<?>> step) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    attempt(step, 1, done);
    return done;
  }

  private void attempt(
      Supplier<CompletableFuture<?>> step, long number, CompletableFuture<Void> done) {
    beginUnlessStopped(step)
        .whenComplete((result, thrown) -> {
          Throwable failure = thrown == null ? null : FailureInspector.cause(thrown);
          if (failure == null) {
            done.complete(null);
          } else if (failure instanceof OperationException) {
            obstacle = failure.getMessage();
            if (number == FAILURES_BEFORE_WARNING) {
              log.warn("quorate.topics have not started yet reason=\"{}\"", obstacle);
            }
            SOON.execute(() -> attempt(step, number + 1, done));
          } else {
            done.completeExceptionally(failure);
          }
        });
  }

  private synchronized CompletableFuture<?> beginUnlessStopped(
      Supplier<CompletableFuture<?>> step) {
    return stopped
        ? new CompletableFuture<>()
        : CompletableFuture.allOf().thenCompose(now -> step.get());
  }

  /**
   * Begins no further step or delivery, and waits for up to {@code timeout} for running ones. A
   * node without a majority gets no answer from the broker, so that wait is short.
   */
  CompletableFuture<Void> drain(List<ListenerMethod> listeners, Duration timeout) {
    List<CompletableFuture<Subscription>> begun;
    List<CompletableFuture<Void>> pausing;
    Optional<Registration> watch;
    synchronized (this) {
      stopped = true;
      watch = restoreWatch;
      subscriptions.values().removeIf(CompletableFuture::isCompletedExceptionally);
      begun = List.copyOf(subscriptions.values());
      pausing = pauses.values().stream().filter(each -> !each.isDone()).toList();
    }
    watch.ifPresent(Registration::close);
    CompletableFuture<Void> drained =
        CompletableFuture.allOf(
            Stream.concat(
                    begun.stream().map(each -> each.thenCompose(open -> open.drain(timeout))),
                    pausing.stream())
                .toArray(CompletableFuture<?>[]::new));
    failWhenIdle(drained, listeners, IDLE_PAUSES);
    return drained;
  }

  private static void failWhenIdle(
      CompletableFuture<Void> drained, List<ListenerMethod> listeners, int pausesLeft) {
    if (pausesLeft == 0) {
      drained.completeExceptionally(new IndeterminateException("the broker does not answer"));
    } else if (!drained.isDone()) {
      int left = listeners.stream().anyMatch(ListenerMethod::isBusy) ? IDLE_PAUSES : pausesLeft - 1;
      SOON.execute(() -> failWhenIdle(drained, listeners, left));
    }
  }
}
