package io.quorate.resilience;

/** The verdict of an attempt on the service that was called. */
public enum Outcome {
  /** It answered as it should. */
  SUCCESS,
  /** It failed, or took too long: counts against it. */
  FAILURE,
  /** Says nothing about it: cancelled, interrupted, refused before it was sent. */
  IGNORED;

  /** Decides what a finished attempt says. Must be fast and free of side effects. */
  @FunctionalInterface
  public interface Classifier {
    /**
     * The outcome of an attempt.
     *
     * @param result what the attempt returned; null if it failed, or if it returned null
     * @param error what it failed with, freed of {@code CompletionException}s; null if it returned
     */
    Outcome of(Object result, Throwable error);

    /**
     * The default: what returns has succeeded, what throws has failed; refusals further in,
     * interruption and an {@code IllegalArgumentException}, which is the fault of the request, say
     * nothing. A {@code CancellationException} is a failure like any other, since clients throw it
     * when their own time-out is over; guards know by themselves whether their caller has cancelled
     * a call.
     */
    static Classifier standard() {
      return (result, error) -> {
        if (error == null) {
          return SUCCESS;
        }
        boolean saysNothing =
            error instanceof RejectedException
                || error instanceof InterruptedException
                || error instanceof IllegalArgumentException;
        return saysNothing ? IGNORED : FAILURE;
      };
    }
  }
}
