package io.quorate.consensus.raft.core;

/** Why a request has had no effect; {@link #UNKNOWN} alone says that it may have one. */
public enum Refusal {
  NOT_LEADER,
  TRANSFERRING,
  OVERLOADED,
  CHANGE_UNDER_WAY,
  NOT_READY,
  STALE_CONFIGURATION,
  NO_VOTERS,
  NO_MAJORITY,
  UNKNOWN
}
