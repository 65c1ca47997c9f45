package io.quorate.core.lifecycle;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.future.UninterruptibleWait;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The components that belong to one environment: its singletons, and the components to close before
 * the environment closes. Thread-safe.
 */
public final class OwnedComponents {
  private static final Logger log = LoggerFactory.getLogger(OwnedComponents.class);

  /** The time for the application's hooks, jobs and deliveries together, in a cluster. */
  public static final long WORK_NANOS = 30_000_000_000L;

  /** The time for all handoffs of checkpoints, which end by themselves without progress. */
  public static final long HANDOFF_NANOS = 3_600_000_000_000L;

  /**
   * The time that is kept for jobs and deliveries, which go on while the stages before them end.
   */
  private static final long RESERVE_NANOS = 1_000_000_000L;

  /** Only looked up, never iterated. */
  private final Map<Class<?>, Object> shared = new ConcurrentHashMap<>();

  /** The newest first. */
  private final Deque<Hook> hooks = new ArrayDeque<>();

  private boolean staged;
  private boolean closed;
  private volatile boolean awaited;

  /** The part of {@link #WORK_NANOS} that is left, even after an earlier drain. */
  private long workLeftNanos = WORK_NANOS;

  /**
   * A component that is being closed.
   *
   * @param component the class that registered it, for messages
   * @param work true for the application's work, which has {@link #WORK_NANOS}
   * @param handoff true for work that has {@link #HANDOFF_NANOS} instead
   */
  public record Ending(
      String component, CompletableFuture<?> ended, boolean work, boolean handoff) {}

  /** Creates the empty components of one environment. */
  public OwnedComponents() {
    shared.put(OwnedComponents.class, this);
  }

  /** The components of {@code environment}. */
  public static OwnedComponents of(Environment environment) {
    return environment.shared(OwnedComponents.class, OwnedComponents::new);
  }

  /** Returns whether {@code environment} closes in the order of {@link ClosingStage}. */
  public static boolean haveStages(Environment environment) {
    OwnedComponents components = of(environment);
    synchronized (components) {
      return components.staged;
    }
  }

  private final class Hook implements Registration {
    private final Supplier<? extends CompletionStage<?>> ending;
    private final ClosingStage stage;

    private Hook(Supplier<? extends CompletionStage<?>> given) {
      this.ending = given instanceof ClosingStage.Staged own ? own.ending() : given;
      this.stage = given instanceof ClosingStage.Staged own ? own.stage() : ClosingStage.HOOKS;
    }

    @Override
    public void close() {
      synchronized (OwnedComponents.this) {
        hooks.remove(this);
      }
    }

    private String component() {
      return ending.getClass().getName().replaceFirst("\\$\\$Lambda.*", "");
    }

    private CompletableFuture<?> run() {
      try {
        CompletionStage<?> ended = ending.get();
        return ended == null
            ? CompletableFuture.completedFuture(null)
            : ended.toCompletableFuture();
      } catch (Throwable e) {
        // A failure of this component: the other components are closed all the same.
        log.error("component failed to close component={}", component(), e);
        return CompletableFuture.completedFuture(null);
      }
    }
  }

  /**
   * Returns the single {@code T} of the environment; the first call creates it with {@code maker}.
   */
  public <T> T shared(Class<T> type, Supplier<? extends T> maker) {
    Object known = shared.get(Objects.requireNonNull(type, "type"));
    return type.cast(known == null ? made(type, maker) : known);
  }

  private synchronized Object made(Class<?> type, Supplier<?> maker) {
    Object known = shared.get(type);
    if (known == null) {
      known = Objects.requireNonNull(maker.get(), "what maker returns");
      shared.put(type, known);
    }
    return known;
  }

  /** Calls {@code ending} when the environment is closed; at once if it is closed already. */
  public Registration onClose(Supplier<? extends CompletionStage<?>> ending) {
    Hook hook = new Hook(Objects.requireNonNull(ending, "ending"));
    synchronized (this) {
      if (!closed) {
        staged |= hook.stage == ClosingStage.NOTICE;
        hooks.push(hook);
        return hook;
      }
    }
    hook.run()
        .whenComplete((nothing, failure) -> {
          if (failure != null) {
            log.warn("component registered after close failed to close", failure);
          }
        });
    return hook;
  }

  /** Notes that a caller waits for the end, so a simulated node may take virtual time to close. */
  public void markAwaited() {
    awaited = true;
  }

  public boolean isAwaited() {
    return awaited;
  }

  /** Returns whether all components are closed. Later additions are closed at once. */
  public synchronized boolean isDone() {
    closed = hooks.isEmpty();
    return closed;
  }

  /** Begins to close the next open component; empty if none is open. */
  public Optional<Ending> endNewest() {
    return take(ClosingStage.COMPONENTS).map(this::begin);
  }

  private Ending begin(Hook hook) {
    boolean work = stageOf(hook).compareTo(ClosingStage.HANDOFFS) <= 0;
    boolean handoff = stageOf(hook) == ClosingStage.HANDOFFS;
    CompletableFuture<?> ended = hook.run();
    // Handoffs run side by side, so that their stall limits do not add up.
    Optional<Hook> other = handoff ? take(ClosingStage.HANDOFFS) : Optional.empty();
    if (other.isPresent()) {
      ended = CompletableFuture.allOf(ended, begin(other.get()).ended());
    }
    return new Ending(hook.component(), ended, work, handoff);
  }

  private synchronized ClosingStage stageOf(Hook hook) {
    return staged ? hook.stage : ClosingStage.COMPONENTS;
  }

  /** The newest hook of the first stage, unless that stage follows {@code last}. */
  private synchronized Optional<Hook> next(ClosingStage last) {
    Hook next = null;
    for (Hook hook : hooks) {
      if (next == null || stageOf(hook).compareTo(stageOf(next)) < 0) {
        next = hook;
      }
    }
    return Optional.ofNullable(next).filter(hook -> stageOf(hook).compareTo(last) <= 0);
  }

  private synchronized Optional<Hook> take(ClosingStage last) {
    Optional<Hook> next = next(last);
    next.ifPresent(hooks::remove);
    return next;
  }

  /**
   * The time for the work that has just begun to end. It gets nearly all the time that is left.
   * Only hooks that have not been called yet keep a share, since they have had no time at all.
   */
  public synchronized long workTimeoutNanos() {
    if (next(ClosingStage.HOOKS).isPresent()) {
      return workLeftNanos - workLeftNanos / 6;
    }
    boolean isLast = next(ClosingStage.PUBLISHES).isEmpty();
    return workLeftNanos - (isLast ? 0 : Math.min(RESERVE_NANOS, workLeftNanos / 2));
  }

  /** Counts the time for which the environment has waited for {@code ending}. */
  public synchronized void waited(Ending ending, long nanos) {
    if (ending.work()) {
      workLeftNanos = Math.max(0, workLeftNanos - nanos);
    }
  }

  /**
   * Closes the components up to the stage {@code last}. Blocks for up to {@code nanos}, not
   * counting handoffs; never if that is 0.
   */
  public void endUpTo(ClosingStage last, long nanos, Environment environment) {
    long endNanos = environment.clock().monotonicNanos() + nanos;
    for (Optional<Hook> hook = take(last); hook.isPresent(); hook = take(last)) {
      Ending ending = begin(hook.get());
      long beganNanos = environment.clock().monotonicNanos();
      long leftNanos = endNanos - beganNanos;
      // A component that hangs leaves time for the others.
      long shareNanos = next(last).isPresent() ? leftNanos / 2 : leftNanos;
      long limitNanos = ending.work() ? Math.min(leftNanos, workTimeoutNanos()) : shareNanos;
      boolean ended =
          UninterruptibleWait.await(
              ending.handoff() && nanos > 0 ? HANDOFF_NANOS : limitNanos,
              left -> hasEnded(ending, left, environment.self()));
      long waitedNanos = environment.clock().monotonicNanos() - beganNanos;
      waited(ending, waitedNanos);
      endNanos += ending.handoff() ? waitedNanos : 0;
      if (!ended) {
        log.warn(
            "component not closed in time, closing the environment node={} component={}",
            environment.self(),
            ending.component());
      }
    }
  }

  private static boolean hasEnded(Ending ending, long nanos, NodeId self)
      throws InterruptedException {
    try {
      ending.ended().get(nanos, TimeUnit.NANOSECONDS);
    } catch (TimeoutException e) {
      return false;
    } catch (ExecutionException e) {
      log.warn(
          "component failed to close node={} component={}", self, ending.component(), e.getCause());
    } catch (CancellationException e) {
      log.debug(
          "component's close was cancelled node={} component={}", self, ending.component(), e);
    }
    return true;
  }
}
