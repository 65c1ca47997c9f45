package billing;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Blocking forms of asynchronous calls. */
final class Calls {
  private static final int ATTEMPTS = 5;

  private Calls() {}

  /** Repeats an idempotent call, which may fail while a leader changes. */
  static <T> T repeat(Supplier<CompletableFuture<T>> call) {
    for (int attempt = 1; ; attempt++) {
      try {
        return call.get().join();
      } catch (CompletionException e) {
        System.err.println("attempt " + attempt + " failed: " + e.getCause());
        if (attempt == ATTEMPTS) {
          throw e;
        }
        pause(100);
      }
    }
  }

  static void pause(long millis) {
    new CompletableFuture<>().completeOnTimeout(null, millis, TimeUnit.MILLISECONDS).join();
  }
}
