package io.quorate.core.callback;

import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import io.quorate.core.Registration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import java.util.function.UnaryOperator;

/**
 * The listeners to one kind of event. Each listener receives each event once, in order, on the
 * environment's callback executor or its own. A slow or failing listener does not affect the
 * others. A listener that falls too far behind receives one summary, made by {@code summary} from
 * the newest event, instead of the events that it missed.
 *
 * <p>Call {@link #tell} on the event loop that owns the state. Call {@link #add} with the present
 * state on that loop too, so that no event is missed or repeated. All other methods are
 * thread-safe.
 *
 * @param <E> an event, or the state that it led to
 */
public final class ListenerRegistry<E> {
  /** Events that may be queued for one listener. */
  public static final int MAX_WAITING = 1_024;

  /** Limit for the memory of the events queued for one listener, not counting the newest. */
  public static final long MAX_WAITING_BYTES = 1 << 20;

  private final String name;
  private final CallbackObserver observer;
  private final Executor executor;
  private final UnaryOperator<E> summary;
  private final ToLongFunction<? super E> sizeOf;
  private final Metrics.Counter failures;
  private final Metrics.Counter skipped;
  private final List<QueuedListener<E>> all = new CopyOnWriteArrayList<>();

  private ListenerRegistry(
      Environment environment,
      String name,
      Executor executor,
      UnaryOperator<E> summary,
      ToLongFunction<? super E> sizeOf) {
    this.sizeOf = sizeOf;
    this.name = name;
    this.observer = CallbackObserver.of(environment);
    this.executor = executor;
    this.summary = summary;
    environment
        .metrics()
        .describe("listener_failures_total", "Events for which a listener threw an exception.");
    environment
        .metrics()
        .describe(
            "listener_events_skipped_total", "Events skipped because a listener was too slow.");
    this.failures = environment.metrics().counter("listener_failures_total", "kind", name);
    this.skipped = environment.metrics().counter("listener_events_skipped_total", "kind", name);
  }

  /**
   * Listeners to a state: a listener that falls behind receives only the newest.
   *
   * @param name the state's name in logs and metrics: {@code "raft status"}
   */
  public static <E> ListenerRegistry<E> ofState(Environment environment, String name) {
    Executor executor = environment.callbackExecutor();
    return new ListenerRegistry<>(
        environment, name, executor, UnaryOperator.identity(), event -> 0);
  }

  /** Listeners to a state such as leadership. They are called before all ordinary callbacks. */
  public static <E> ListenerRegistry<E> ofUrgentState(Environment environment, String name) {
    Executor executor = environment.urgentCallbackExecutor();
    return new ListenerRegistry<>(
        environment, name, executor, UnaryOperator.identity(), event -> 0);
  }

  /**
   * Listeners to changes, none of which may be skipped silently.
   *
   * @param gap makes the event that replaces all skipped ones, given the newest of them
   */
  public static <E> ListenerRegistry<E> ofChanges(
      Environment environment, String name, UnaryOperator<E> gap) {
    return ofChanges(environment, name, gap, event -> 0);
  }

  /**
   * As above, for events that may be large: {@link #MAX_WAITING_BYTES} limits the queue of each
   * listener as well.
   *
   * @param sizeOf estimates the memory that an event takes, in bytes
   */
  public static <E> ListenerRegistry<E> ofChanges(
      Environment environment,
      String name,
      UnaryOperator<E> gap,
      ToLongFunction<? super E> sizeOf) {
    return new ListenerRegistry<>(environment, name, environment.callbackExecutor(), gap, sizeOf);
  }

  /**
   * Adds {@code listener}, which receives {@code first}, the present state, and all later events.
   */
  public Registration add(Consumer<? super E> listener, E first) {
    QueuedListener<E> added = join(listener, executor);
    added.tell(first);
    return added;
  }

  /** Adds {@code listener}, which receives all later events. */
  public Registration add(Consumer<? super E> listener) {
    return join(listener, executor);
  }

  /** As {@link #add(Consumer)}, calling {@code listener} on {@code executor}. */
  public Registration add(Consumer<? super E> listener, Executor executor) {
    return join(listener, executor);
  }

  private QueuedListener<E> join(Consumer<? super E> listener, Executor executor) {
    QueuedListener<E> added =
        new QueuedListener<>(
            name,
            executor,
            observer.observe(name, Objects.requireNonNull(listener, "listener")),
            summary,
            sizeOf,
            failures,
            skipped,
            closed -> all.remove(closed));
    all.add(added);
    return added;
  }

  public boolean isEmpty() {
    return all.isEmpty();
  }

  /** Queues {@code event} for all listeners. Returns at once. */
  public void tell(E event) {
    for (QueuedListener<E> each : all) {
      each.tell(event);
    }
  }
}
