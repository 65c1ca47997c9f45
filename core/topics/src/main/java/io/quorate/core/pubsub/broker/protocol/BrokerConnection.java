package io.quorate.core.pubsub.broker.protocol;

import io.quorate.core.pubsub.Broker;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * The side of a {@link Broker} that buses and hosts use: executes commands on a local or remote
 * {@link BrokerCore}, and passes on its effects. Thread-safe.
 */
public interface BrokerConnection extends Broker {
  /**
   * Returns the connection to {@code broker}.
   *
   * @throws IllegalArgumentException if the library has not opened {@code broker}
   */
  static BrokerConnection to(Broker broker) {
    if (Objects.requireNonNull(broker, "broker") instanceof BrokerConnection connection) {
      return connection;
    }
    throw new IllegalArgumentException(
        "broker must come from Broker or ReplicatedTopics, was a " + broker.getClass().getName());
  }

  /**
   * Carries out {@code command}. Commands submitted by one thread one after the other are carried
   * out in that order, as far as they are carried out.
   *
   * @return the outcomes, one for each thing asked for; or fails with {@link
   *     io.quorate.core.RefusedException} or {@link io.quorate.core.IndeterminateException}, within
   *     a bounded time
   */
  CompletableFuture<List<Outcome>> submit(BrokerCommand command);

  /**
   * As {@link #submit(BrokerCommand)}, for a caller that waits for up to {@code timeout}. A broker
   * that lets commands wait, for example for memory, refuses this one in time. The default ignores
   * {@code timeout}.
   */
  default CompletableFuture<List<Outcome>> submit(BrokerCommand command, Duration timeout) {
    return submit(command);
  }

  /**
   * From now on passes the effects of {@code session} to {@code listener}, each once and in order.
   * To be called before the session is opened.
   */
  void listen(String session, Listener listener);

  /** Removes the listener of {@code session}. */
  void forget(String session);

  /** Receives the effects of one session. Called by one thread at a time; it must not block. */
  interface Listener {
    /** Receives the next effects. */
    void heard(List<BrokerEffect> effects);

    /**
     * The broker may have lost the session, and with it effects: the listener is to open a new one.
     * Called as well when {@link BrokerEffect.Ended} was lost.
     */
    void lost(String reason);

    /**
     * Follows {@link #lost} if a retry cannot help: the broker has stopped, or its node was removed
     * from its group. Subscribers should learn the reason. May be called repeatedly.
     */
    default void unavailable(String reason) {}
  }
}
