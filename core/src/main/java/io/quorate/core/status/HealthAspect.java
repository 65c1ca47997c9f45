package io.quorate.core.status;

/** An aspect of health that a component reports for its part on one node. */
public enum HealthAspect {
  /** No error has stopped the part. */
  RUNNING,
  /** The part has its data, and answers requests. */
  SERVING,
  /** Quorums may rely on the replica. */
  CAUGHT_UP,
  /** The disk accepts writes. */
  WRITABLE,
  /** No absent replica prevents the purge of deleted and expired keys. */
  PURGING,
  /** The part has not been waiting for other nodes for longer than its work allows. */
  PROGRESSING,
  /** The holder has room for a copy of the newest checkpoint. */
  COPYING
}
