package io.quorate.core.transport.failure;

import io.quorate.core.RefusedException;

/** A request has reached its peer, and the peer has refused it. */
public class PeerRefusedException extends RefusedException {
  public PeerRefusedException(String message) {
    super(message);
  }
}
