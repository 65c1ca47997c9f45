package io.quorate.core.pubsub;

import io.quorate.core.RefusedException;

/** The request would never be answered, because its topic has no subscriber. */
public final class NoListenerException extends RefusedException {
  public NoListenerException(String message) {
    super(message);
  }
}
