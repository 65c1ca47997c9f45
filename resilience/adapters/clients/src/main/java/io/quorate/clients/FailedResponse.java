package io.quorate.clients;

import java.io.IOException;
import java.net.URI;
import java.util.function.LongSupplier;

/**
 * A response whose status counts as a failure, such as 503. The guard's classifier, retry and
 * listeners see this exception; the caller receives the response of the last attempt.
 */
public final class FailedResponse extends IOException implements LongSupplier {
  private final int status;
  private final long pauseNanos;
  private final transient Object response;

  FailedResponse(URI replica, int status, Object response, long pauseNanos) {
    super(replica + " answered with status " + status);
    this.status = status;
    this.pauseNanos = pauseNanos;
    this.response = response;
  }

  /** The HTTP status: 429, or 500 and above. */
  public int status() {
    return status;
  }

  /** The wait in nanoseconds that {@code Retry-After} imposes on a retry; negative if none. */
  @Override
  public long getAsLong() {
    return pauseNanos;
  }

  /** The response, of the type that the client returns; for its headers only. */
  public Object response() {
    return response;
  }
}
