package io.quorate.inference;

/** A request or message that is refused with an HTTP status. */
final class StatusException extends RuntimeException {
  private static final int LONGEST_QUOTE = 100;

  final int status;

  StatusException(int status, String message) {
    super(message, null, false, false);
    this.status = status;
  }

  static StatusException invalid(String message) {
    return new StatusException(400, message);
  }

  /** Shortens a text from a request for an error message. */
  static String quote(String text) {
    return text.length() <= LONGEST_QUOTE ? text : text.substring(0, LONGEST_QUOTE) + "...";
  }
}
