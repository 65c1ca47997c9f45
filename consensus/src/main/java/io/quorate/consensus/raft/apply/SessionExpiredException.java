package io.quorate.consensus.raft.apply;

import io.quorate.core.RefusedException;

/** The command was not applied, because its session is not known any more. */
public final class SessionExpiredException extends RefusedException {
  public SessionExpiredException(long session) {
    super("session " + session + " has expired");
  }
}
