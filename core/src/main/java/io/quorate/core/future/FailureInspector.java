package io.quorate.core.future;

import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.argument.Text;
import java.util.concurrent.CompletionException;

/** Describes failures of users' code and of futures. */
public final class FailureInspector {
  private FailureInspector() {}

  /**
   * {@code failure} as text that can be encoded, even if its own methods fail or return {@code
   * null}.
   */
  public static String text(Throwable failure) {
    String text = null;
    try {
      text = failure.toString();
    } catch (Throwable e) {
      // The failure's own methods are users' code as well: fall back to its class name.
    }
    return text == null ? failure.getClass().getName() : Text.excerpt(text, text.length());
  }

  /** The message of a failure for an operator; its class name if it has no message. */
  public static String reason(Throwable failure) {
    Throwable cause = cause(failure);
    return cause.getMessage() == null ? text(cause) : cause.getMessage();
  }

  /** The cause of a future's failure, without the wrappers that the future added. */
  public static Throwable cause(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? failure.getCause()
        : failure;
  }

  /**
   * The cause of a future's failure, as an exception that says whether the operation had an effect.
   * If the cause does not say so, the operation may have had one.
   *
   * @param what the beginning of the message in that case
   */
  public static OperationException ofOperation(String what, Throwable failure) {
    Throwable cause = cause(failure);
    return cause instanceof OperationException known
        ? known
        : new IndeterminateException(what + ": " + cause, cause);
  }
}
