package io.quorate.compatibility;

import io.quorate.core.Environment;
import io.quorate.core.callback.CallbackRoutes;
import io.quorate.core.callback.ReplyFuture;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * The methods of core 0.4.0 that today's core lacks, as they behaved in the simulator. {@link
 * Version} sends the calls of that release here. Delete both parts with the next release.
 */
public final class FormerCallbacks {
  private FormerCallbacks() {}

  public static CallbackRoutes of(Environment environment) {
    Executor callbacks = task -> environment.callbackExecutor().execute(task);
    return () -> callbacks;
  }

  public static <T> T asStep(Environment environment, Supplier<T> call) {
    return call.get();
  }

  public static <T> CompletableFuture<T> ofSteps(
      Environment environment, Supplier<CompletableFuture<T>> steps) {
    return ReplyFuture.of(environment, steps.get());
  }
}
