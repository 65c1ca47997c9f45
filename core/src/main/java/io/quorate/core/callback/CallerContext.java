package io.quorate.core.callback;

import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs callbacks in the context of their caller. A faulty context never loses a result. */
final class CallerContext implements Executor {
  private static final Logger log = LoggerFactory.getLogger(CallerContext.class);

  private final Executor captured;
  private final Executor route;

  private CallerContext(Executor captured, Executor route) {
    this.captured = Objects.requireNonNull(captured, "the captured context");
    this.route = route;
  }

  /** Returns an executor that runs tasks on {@code route}, in the context of the current thread. */
  static Executor capture(Supplier<Executor> context, Executor route) {
    try {
      return new CallerContext(context.get(), route);
    } catch (RuntimeException e) {
      log.error("caller's context not captured, callbacks run without it", e);
      return route;
    }
  }

  @Override
  public void execute(Runnable task) {
    route.execute(() -> runHere(task));
  }

  void runHere(Runnable task) {
    AtomicBoolean begun = new AtomicBoolean();
    Runnable once =
        () -> {
          if (begun.compareAndSet(false, true)) {
            task.run();
          }
        };
    try {
      captured.execute(once);
    } catch (RuntimeException e) {
      log.error("caller's context not restored, callbacks run without it", e);
    } finally {
      once.run();
    }
  }
}
