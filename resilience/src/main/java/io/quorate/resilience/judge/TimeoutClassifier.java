package io.quorate.resilience.judge;

import java.net.SocketTimeoutException;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/** Recognizes the timeouts of this library and of the JDK's clients. */
public final class TimeoutClassifier {
  /** By name, since this package depends on neither {@code java.net.http} nor the guards. */
  private static final Set<String> NAMES =
      Set.of(
          "io.quorate.resilience.TimedOutException",
          "java.net.http.HttpTimeoutException",
          "java.net.http.HttpConnectTimeoutException");

  private TimeoutClassifier() {}

  /**
   * Returns whether {@code failure} reports a timeout.
   *
   * @param failure may be null, or wrapped by a future
   */
  public static boolean isTimeout(Throwable failure) {
    return switch (failure) {
      case null -> false;
      case CompletionException _, ExecutionException _ -> isTimeout(failure.getCause());
      case TimeoutException _, SocketTimeoutException _ -> true;
      default -> NAMES.contains(failure.getClass().getName());
    };
  }
}
