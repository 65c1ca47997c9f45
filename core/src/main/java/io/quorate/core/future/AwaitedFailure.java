package io.quorate.core.future;

import io.quorate.core.OperationException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;

/**
 * Turns the failure of a future into the exception for one waiting thread. One exception may fail
 * many calls, so its own stack must not change.
 */
public final class AwaitedFailure {
  /** Bounds the memory of an exception that many threads receive. */
  private static final int MAX_SUPPRESSED = 8;

  private AwaitedFailure() {}

  /** The stack of a thread that has received an exception of another thread. */
  private static final class AwaitedHere extends RuntimeException {
    AwaitedHere() {
      super("the failed call was awaited here");
    }
  }

  /** Returns the exception that the calling thread should throw. Throws an {@code Error} itself. */
  public static RuntimeException of(Throwable failure) {
    return switch (failure) {
      case Error error -> throw error;
      case RuntimeException own when isCopyable(own) -> copyWithThisStack(own);
      case RuntimeException other -> withSuppressedStack(other);
      case IOException io -> new UncheckedIOException(io);
      default -> new CompletionException(failure);
    };
  }

  /** The exceptions of guards are known only by the JDK's interfaces that they implement. */
  private static boolean isCopyable(RuntimeException failure) {
    return failure instanceof BooleanSupplier && failure instanceof Cloneable;
  }

  private static RuntimeException copyWithThisStack(RuntimeException failure) {
    try {
      var copy = (RuntimeException) failure.getClass().getMethod("clone").invoke(failure);
      if (copy instanceof OperationException) {
        // Cheaper, since the frames are only resolved if they are read.
        copy.fillInStackTrace();
      } else {
        copy.setStackTrace(new Throwable().getStackTrace());
      }
      return copy;
    } catch (ReflectiveOperationException noPublicClone) {
      return withSuppressedStack(failure);
    }
  }

  private static RuntimeException withSuppressedStack(RuntimeException failure) {
    if (failure.getSuppressed().length < MAX_SUPPRESSED) {
      failure.addSuppressed(new AwaitedHere());
    }
    return failure;
  }
}
