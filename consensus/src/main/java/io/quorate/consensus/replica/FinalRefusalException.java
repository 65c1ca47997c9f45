package io.quorate.consensus.replica;

import io.quorate.core.RefusedException;

/**
 * A group has refused a command that it would refuse again, such as one without the needed right.
 */
public final class FinalRefusalException extends RefusedException {
  public FinalRefusalException(String message) {
    super(message);
  }
}
