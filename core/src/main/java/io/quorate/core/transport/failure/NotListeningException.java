package io.quorate.core.transport.failure;

import io.quorate.core.RefusedException;

/**
 * A request was not sent because the peer's host refused the last connection. Unlike a time-out,
 * this proves that the peer was not running at its address.
 */
public final class NotListeningException extends RefusedException {
  public NotListeningException(String message) {
    super(message);
  }
}
