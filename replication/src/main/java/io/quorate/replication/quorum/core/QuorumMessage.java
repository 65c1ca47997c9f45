package io.quorate.replication.quorum.core;

import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;

/** Messages between coordinators and replicas about single keys. */
public sealed interface QuorumMessage {
  /** The coordinator's number of the operation; what is answered carries it too. */
  long operation();

  /** Asked of a replica, under the epoch of a placement. */
  sealed interface Request extends QuorumMessage {
    long epoch();

    Key key();
  }

  /**
   * Which version do you hold?
   *
   * @param withValue whether its value is wanted
   * @param strong whether the answer is part of a quorum, which only a replica that has caught up
   *     may give
   */
  record Read(long operation, long epoch, Key key, boolean withValue, boolean strong)
      implements Request {
    /** Creates a read of an arbitrary key, for a sender that only needs some reply. */
    public static Read probe(long operation, long epoch) {
      return new Read(operation, epoch, new Key(new byte[1]), false, false);
    }
  }

  /** Hold this version, or a newer one. */
  record Write(long operation, long epoch, Key key, Cell cell) implements Request {}

  /** Said by a replica. */
  sealed interface Reply extends QuorumMessage {}

  /**
   * The version that the replica holds durably.
   *
   * @param cell the version; its value is missing unless it was wanted
   * @param hasValue whether the value is there
   * @param floor below it, versions of absent keys were forgotten
   * @param wallMillis the replica's wall time
   * @param writable whether its disk takes writes
   * @param crowded whether it does not hold the key, and has no memory for it
   * @param reserved whether its disk takes deletions although it is full
   */
  record Held(
      long operation,
      Cell cell,
      boolean hasValue,
      long floor,
      long wallMillis,
      boolean writable,
      boolean crowded,
      boolean reserved)
      implements Reply {
    Tag tag() {
      return cell.tag();
    }
  }

  /** The version that was to be written, or a newer one, is durable. */
  record Stored(long operation) implements Reply {}

  /** It has not been done, and this attempt never will be. */
  record Refused(long operation, Reason reason, long epoch) implements Reply {}

  /** Why a replica refuses. */
  enum Reason {
    /** The request is of another placement than the replica's. */
    OTHER_EPOCH("it follows another placement"),
    /** The replica has not caught up with its peers, or too many requests wait for its disk. */
    NOT_CAUGHT_UP("it has not caught up, or its disk is too slow"),
    /** Serves 0.4.0 alone, which misreads the following reasons if this one loses its number. */
    DRIFT("the version is ahead of its clock"),
    /** The version is older than what the replica has forgotten. */
    TOO_OLD("the version is too old"),
    /** The replica's disk or memory is full, or its disk has failed. */
    NOT_WRITABLE("its disk or memory is full, or its disk has failed"),
    /** The value is damaged on the replica's disk. */
    DAMAGED("the value is damaged there, or too large for a message");

    private final String text;

    Reason(String text) {
      this.text = text;
    }

    /** For messages. */
    @Override
    public String toString() {
      return text;
    }

    /** Returns whether asking again may help. */
    boolean isTransient() {
      return this == OTHER_EPOCH || this == NOT_CAUGHT_UP;
    }
  }
}
