package io.quorate.spring;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.event.EventListener;

/** Refuses traffic while this node is not ready; otherwise the application decides. */
final class QuorateReadiness implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(QuorateReadiness.class);

  private final WatchedGroups groups;
  private final ApplicationEventPublisher events;
  private final Runnable unsubscribe;

  /** The state requested by the application. Guarded by this. */
  private boolean accepting;

  /** True if this class has overridden that state. Guarded by this. */
  private boolean refusing;

  QuorateReadiness(WatchedGroups groups, ApplicationEventPublisher events) {
    this.groups = groups;
    this.events = events;
    this.unsubscribe = groups.onChange(this::look);
  }

  @Override
  public void close() {
    unsubscribe.run();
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
    boolean refuse = accepting && !groups.isReady();
    if (accepting && refuse != refusing) {
      refusing = refuse;
      try {
        AvailabilityChangeEvent.publish(
            events,
            this,
            refuse ? ReadinessState.REFUSING_TRAFFIC : ReadinessState.ACCEPTING_TRAFFIC);
      } catch (RuntimeException e) {
        // The caller may be opening a store, which must not fail because of a listener.
        log.warn("readiness listener failed", e);
      }
    }
  }
}
