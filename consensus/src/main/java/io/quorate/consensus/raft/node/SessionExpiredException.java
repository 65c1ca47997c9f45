package io.quorate.consensus.raft.node;

import io.quorate.core.RefusedException;

/** The command was not applied, because its session is not known any more. */
public final class SessionExpiredException extends RefusedException {
  SessionExpiredException(long session) {
    super("session " + session + " has expired");
  }
}
