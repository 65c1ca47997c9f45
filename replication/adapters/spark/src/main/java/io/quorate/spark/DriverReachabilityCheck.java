package io.quorate.spark;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Checks that a task can reach the driver. A worker alone would wait for its master forever. */
final class DriverReachabilityCheck implements Handler {
  private static final String SERVICE = "spark-driver";
  private static final Duration ATTEMPT = Duration.ofSeconds(5);
  private static final long PAUSE_MILLIS = 200;

  private DriverReachabilityCheck() {}

  /** Answers the checks of the tasks until {@code driver} closes. */
  static void serve(Environment driver) {
    driver.transport().open(SERVICE, driver.eventLoop(SERVICE), new DriverReachabilityCheck());
  }

  @Override
  public void onRequest(Request request) {
    request.respond(new byte[0]);
  }

  /**
   * Returns once the driver has answered, or the task is cancelled.
   *
   * @throws IllegalStateException if there is no answer within {@code timeout}
   */
  static void await(Environment task, NodeId driver, Duration timeout, BooleanSupplier cancelled)
      throws InterruptedException {
    long start = System.nanoTime();
    try (Endpoint endpoint = task.transport().open(SERVICE, task.eventLoop(SERVICE), NONE)) {
      while (!cancelled.getAsBoolean()) {
        try {
          endpoint.request(driver, new byte[0], ATTEMPT).get();
          return;
        } catch (ExecutionException e) {
          if (System.nanoTime() - start >= timeout.toNanos()) {
            throw new IllegalStateException(
                "the executor cannot reach the driver; check the port and the TLS settings of"
                    + " Job.transport: "
                    + e.getCause().getMessage(),
                e.getCause());
          }
          TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
        }
      }
    }
  }
}
