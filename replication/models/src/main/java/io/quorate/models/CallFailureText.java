package io.quorate.models;

import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;

/**
 * Describes the failure of a call to a model. The message of an exception may quote the caller's
 * input, and every peer may read reports, so a report gets only the kind of failure.
 */
final class CallFailureText {
  private static final int MAX_LENGTH = 500;

  /** An answer that the application's check, or the default one, has rejected. */
  static final class RejectedAnswerException extends IllegalStateException {
    private static final long serialVersionUID = 1;

    /** {@code thrown} is null unless the check has thrown. */
    RejectedAnswerException(String message, Throwable thrown) {
      super(message, thrown);
    }
  }

  private CallFailureText() {}

  /** The kind of the failure, without any text from an exception. */
  static String forReport(Throwable failure) {
    Throwable cause = FailureInspector.cause(failure);
    String kind = cause.getClass().getName();
    if (cause instanceof RejectedAnswerException) {
      kind =
          "the check has rejected an answer"
              + (cause.getCause() == null ? "" : " with " + cause.getCause().getClass().getName());
    }
    return kind + " (see that node's log)";
  }

  /** The class and the message, on one line. */
  static String forLog(Throwable failure) {
    return Text.excerpt(FailureInspector.text(FailureInspector.cause(failure)), MAX_LENGTH)
        .replaceAll("\\p{Cc}", " ");
  }
}
