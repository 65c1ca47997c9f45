package io.quorate.core.transport.tcp;

/**
 * Reports received data that must close the connection. Has no stack trace, so that strangers
 * cannot cause extra work.
 */
final class FrameException extends RuntimeException {
  private final CloseReason reason;

  FrameException(CloseReason reason, String message) {
    super(message, null, false, false);
    this.reason = reason;
  }

  CloseReason reason() {
    return reason;
  }
}
