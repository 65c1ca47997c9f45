package io.quorate.spring;

import io.quorate.core.admin.Admin;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.AvailabilityState;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.event.EventListener;

/**
 * Publishes the node's probes as availability states. The application decides while the node is
 * ready. The first probe waits until the application has started, and so has opened its stores.
 */
final class QuorateReadiness implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(QuorateReadiness.class);

  private static final int OK = 200;
  private static final Executor SOON =
      CompletableFuture.delayedExecutor(100, TimeUnit.MILLISECONDS, Runnable::run);
  private static final Executor LATER =
      CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);

  private final NodeAdminHolder admin;
  private final String path;
  private final BooleanSupplier hasTopics;
  private final ApplicationEventPublisher events;
  private volatile boolean closed;

  /** The last answers of the node. Guarded by this, as is {@link #polling}. */
  private boolean ready;

  private boolean live = true;
  private boolean polling;

  /** The state requested by the application. Guarded by this. */
  private boolean accepting;

  /** True if this class has overridden that state. Guarded by this. */
  private boolean refusing;

  QuorateReadiness(
      NodeAdminHolder admin,
      boolean withoutQuorum,
      TopicLifecycle topics,
      ApplicationEventPublisher events) {
    this.admin = admin;
    this.path = withoutQuorum ? "/ready?exclude=quorum" : "/ready";
    // Topics cannot start without a majority.
    this.hasTopics = () -> withoutQuorum ? !topics.hasFailed() : topics.objection().isEmpty();
    this.events = events;
    admin.whenStarted(this::look);
  }

  @Override
  public void close() {
    closed = true;
  }

  @EventListener
  void onChange(AvailabilityChangeEvent<ReadinessState> event) {
    // The events of a child context also reach its parent.
    if (!(event.getSource() instanceof QuorateReadiness)) {
      synchronized (this) {
        accepting = event.getState() == ReadinessState.ACCEPTING_TRAFFIC;
        refusing = false;
      }
      look();
    }
  }

  private synchronized void look() {
    if (closed || !accepting || admin.get().isEmpty()) {
      return;
    }
    if (refusing == ready) {
      refusing = !ready;
      publish(ready ? ReadinessState.ACCEPTING_TRAFFIC : ReadinessState.REFUSING_TRAFFIC);
    }
    if (!polling) {
      polling = true;
      poll(admin.get().get());
    }
  }

  private void poll(Admin node) {
    node.page(path)
        .thenCombine(
            node.page("/live"),
            (readiness, liveness) ->
                answered(
                    readiness.status() == OK && hasTopics.getAsBoolean(), liveness.status() == OK))
        .whenComplete((serves, ended) -> {
          if (ended != null) {
            answered(false, false);
          } else if (!closed) {
            (serves ? LATER : SOON).execute(() -> poll(node));
          }
        });
  }

  private synchronized boolean answered(boolean isReady, boolean isLive) {
    ready = isReady;
    if (live != isLive && accepting && !closed) {
      live = isLive;
      publish(live ? LivenessState.CORRECT : LivenessState.BROKEN);
    }
    look();
    return ready;
  }

  private void publish(AvailabilityState state) {
    try {
      AvailabilityChangeEvent.publish(events, this, state);
    } catch (RuntimeException e) {
      // The caller may be opening a store, which must not fail because of a listener.
      log.warn("readiness listener failed", e);
    }
  }
}
