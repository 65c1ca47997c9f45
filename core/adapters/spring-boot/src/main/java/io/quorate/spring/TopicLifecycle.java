package io.quorate.spring;

import io.quorate.core.future.FailureInspector;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.env.Environment;

/**
 * Starts the declared topics and their listeners after all other beans, and drains the listeners
 * before any other bean stops.
 */
final class TopicLifecycle implements SmartLifecycle, SmartInitializingSingleton {
  private static final Logger log = LoggerFactory.getLogger(TopicLifecycle.class);

  /** Above the phases of the web server, clients and executors, which listeners may need. */
  private static final int PHASE = DEFAULT_PHASE - 100;

  /** The other members may start only after this one, so the rest continues in the background. */
  private static final int START_SECONDS = 10;

  private record Run(TopicStartup startup, CompletableFuture<?> started) {}

  private final QuorateTopics topics;
  private final NodeAdminHolder admin;
  private final ListenerMethodFinder finder;
  private final Duration drainTimeout;
  private volatile List<ListenerMethod> listeners = List.of();

  /** Null while stopped, and without topics. */
  private volatile Run run;

  TopicLifecycle(
      QuorateTopics topics,
      NodeAdminHolder admin,
      ConfigurableListableBeanFactory beans,
      Environment settings) {
    this.topics = topics;
    this.admin = admin;
    this.finder = new ListenerMethodFinder(beans, settings, topics);
    this.drainTimeout =
        Binder.get(settings)
            .bind("spring.lifecycle.timeout-per-shutdown-phase", Duration.class)
            .orElse(Duration.ofSeconds(30));
  }

  @Override
  public void afterSingletonsInstantiated() {
    listeners = finder.find();
  }

  @Override
  public void start() {
    if (topics.all().isEmpty()) {
      return;
    }
    TopicStartup startup = new TopicStartup(topics.bus(), topics.settings(), admin);
    CompletableFuture<?> started = startup.begin(List.copyOf(topics.all()), listeners);
    run = new Run(startup, started);
    try {
      started.get(START_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      stop();
      throw new IllegalStateException(e.getCause().getMessage(), e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      continueInBackground(run);
    } catch (TimeoutException e) {
      continueInBackground(run);
    }
  }

  private void continueInBackground(Run slow) {
    log.info("quorate.topics start in the background reason=\"{}\"", slow.startup().obstacle());
    slow.started()
        .whenComplete((done, failure) -> {
          if (failure != null && slow.equals(run)) {
            log.error("quorate.topics cannot start, so the application stays unready", failure);
          }
        });
  }

  CompletableFuture<Void> setPaused(String topic, String group, boolean paused) {
    List<ListenerMethod> found = listeners.stream().filter(it -> it.has(topic, group)).toList();
    if (found.isEmpty()) {
      throw new IllegalArgumentException(
          "no @TopicListener has the topic %s and the group %s".formatted(topic, group));
    }
    found.forEach(listener -> listener.setPaused(paused));
    Run current = run;
    if (current == null) {
      return CompletableFuture.allOf();
    }
    return CompletableFuture.allOf(
        found.stream()
            .map(listener ->
                paused
                    ? current.startup().pause(listener, drainTimeout)
                    : current.started().thenCompose(_ -> current.startup().resume(listener)))
            .toArray(CompletableFuture<?>[]::new));
  }

  /** Returns whether the start or a listener has failed for good. */
  boolean hasFailed() {
    Run current = run;
    return current != null
        && (current.started().isCompletedExceptionally() || current.startup().hasLostListener());
  }

  /** The reason why topics or listeners are still missing. */
  Optional<String> objection() {
    Run current = run;
    if (current == null) {
      return Optional.empty();
    } else if (current.startup().hasLostListener()) {
      return Optional.of(
          "the bus has ended the subscription of a @TopicListener; restart the application");
    }
    return current
        .started()
        .handle((done, failure) ->
            Optional.ofNullable(failure).map(FailureInspector::cause).map(Throwable::getMessage))
        .getNow(Optional.of("quorate.topics have not started: " + current.startup().obstacle()));
  }

  @Override
  public void stop() {
    drain().join();
  }

  @Override
  public void stop(Runnable stopped) {
    drain().thenRun(stopped);
  }

  private CompletableFuture<Void> drain() {
    Run ended = run;
    run = null;
    if (ended == null) {
      return CompletableFuture.allOf();
    }
    return ended
        .startup()
        .drain(listeners, drainTimeout)
        .exceptionally(failure -> {
          log.warn("a listener did not end in order, so its messages may come again", failure);
          return null;
        });
  }

  @Override
  public boolean isRunning() {
    return run != null;
  }

  @Override
  public int getPhase() {
    return PHASE;
  }
}
