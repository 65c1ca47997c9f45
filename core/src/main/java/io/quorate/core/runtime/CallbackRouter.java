package io.quorate.core.runtime;

import io.quorate.core.callback.CallbackRoutes;
import io.quorate.core.callback.CallerContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Chooses the route of a call's result by the thread that makes the call. Thread-safe.
 *
 * <ul>
 *   <li>A call from an event loop or from a step is the library's own, and its result is a step.
 *   <li>A callback that has not returned may be waiting for the calls that it has made, in ways
 *       that a future cannot see. Their results bypass the pool of that callback.
 *   <li>All other results take the ordinary queue.
 * </ul>
 */
final class CallbackRouter implements CallbackRoutes {
  /** The levels of callbacks that wait for callbacks; deeper levels share the last pool. */
  private static final int LEVELS = 3;

  private final Executor ordinary;
  private final BooleanSupplier inLoop;
  private final Optional<Supplier<Executor>> context;
  private final List<CallbackBypass> bypasses = new ArrayList<>();
  private final CallbackBypass extensions;
  private final Origin library;

  /** The origin for which the current thread works; null if there is none. */
  private final ThreadLocal<Origin> inherited = new ThreadLocal<>();

  /** {@code pools} creates the reserve threads with a given name. */
  CallbackRouter(
      Executor ordinary,
      BooleanSupplier inLoop,
      Function<String, ElasticThreads> pools,
      Optional<Supplier<Executor>> context) {
    this.ordinary = ordinary;
    this.inLoop = inLoop;
    this.context = context;
    for (int level = 1; level <= LEVELS; level++) {
      addBypass(pools.apply("nested" + level));
    }
    this.extensions = addBypass(pools.apply("extension"));
    this.library = new Origin(null, addBypass(pools.apply("step")), null);
  }

  private CallbackBypass addBypass(ElasticThreads reserve) {
    CallbackBypass bypass = new CallbackBypass(ordinary, reserve);
    bypasses.add(bypass);
    return bypass;
  }

  /** Opens all bypasses, since the ordinary queue is congested. */
  void relieve() {
    bypasses.forEach(CallbackBypass::open);
  }

  @Override
  public Executor steps() {
    return library;
  }

  @Override
  public Executor extensions() {
    return extensions;
  }

  @Override
  public <T> T asStep(Supplier<T> call) {
    Origin before = inherited.get();
    inherited.set(library);
    try {
      return call.get();
    } finally {
      inherited.set(before);
    }
  }

  @Override
  public Executor ofCaller() {
    return context.isEmpty() ? route() : CallerContext.capture(context.get(), route());
  }

  private Executor route() {
    Origin parent = inLoop.getAsBoolean() ? library : inherited.get();
    if (parent == library) {
      return library;
    }
    ElasticThreads.Worker worker = ElasticThreads.currentWorker();
    return worker == null ? ordinary : new Origin(worker, around(worker.pool()), running(parent));
  }

  private CallbackBypass around(ElasticThreads pool) {
    for (int level = 0; level < LEVELS; level++) {
      if (bypasses.get(level).reserve() == pool) {
        return bypasses.get(Math.min(level + 1, LEVELS - 1));
      }
    }
    return bypasses.get(0);
  }

  /** The nearest of {@code origin} and its ancestors that has not returned; null if all have. */
  private static Origin running(Origin origin) {
    Origin next = origin;
    while (next != null && next.worker != null && next.worker.task() != next.task) {
      next = next.parent;
    }
    return next;
  }

  /** The task that has made a call. */
  private final class Origin implements Executor {
    /** Null for the library, which always needs its results. */
    private final ElasticThreads.Worker worker;

    private final long task;
    private final CallbackBypass bypass;

    /** The origin for which the task works; null if there is none. */
    private final Origin parent;

    Origin(ElasticThreads.Worker worker, CallbackBypass bypass, Origin parent) {
      this.worker = worker;
      this.task = worker == null ? 0 : worker.task();
      this.bypass = bypass;
      this.parent = parent;
    }

    @Override
    public void execute(Runnable callback) {
      Origin waiting = running(this);
      if (waiting == null) {
        ordinary.execute(callback);
      } else {
        waiting.bypass.execute(() -> waiting.run(callback));
      }
    }

    private void run(Runnable callback) {
      inherited.set(this);
      try {
        callback.run();
      } finally {
        inherited.set(null);
      }
    }
  }
}
