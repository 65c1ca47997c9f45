package io.quorate.spring;

import java.util.concurrent.CompletableFuture;

/**
 * Pauses and resumes the methods with {@link TopicListener} in this process. A paused listener
 * leaves its group, whose messages go to other processes or wait. A paused listener with {@link
 * TopicListener#EVERY_PROCESS} misses its messages. Thread-safe.
 *
 * @since 0.5.0
 */
public final class TopicListeners {
  private final TopicLifecycle lifecycle;

  TopicListeners(TopicLifecycle lifecycle) {
    this.lifecycle = lifecycle;
  }

  /**
   * Completes when the running calls have ended, or the time of a shutdown phase has passed.
   *
   * @throws IllegalArgumentException if no listener has this topic and group
   */
  public CompletableFuture<Void> pause(String topic, String group) {
    return lifecycle.setPaused(topic, group, true);
  }

  /**
   * Completes when the listener is subscribed, or at once if the application is not running.
   *
   * @throws IllegalArgumentException if no listener has this topic and group
   */
  public CompletableFuture<Void> resume(String topic, String group) {
    return lifecycle.setPaused(topic, group, false);
  }
}
