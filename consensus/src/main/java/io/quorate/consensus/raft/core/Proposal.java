package io.quorate.consensus.raft.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;

/**
 * A proposed entry of the log.
 *
 * @param kind one of {@link RaftEntry}'s
 * @param session the session it belongs to, or 0 for none
 * @param sequence its number within the session; unique there
 * @param lowestPending the lowest number of the session whose answer has not arrived
 * @param payload not copied, do not modify
 */
public record Proposal(int kind, long session, long sequence, long lowestPending, byte[] payload) {
  private static final byte[] EMPTY = {};

  public Proposal {
    if (session != 0 && (lowestPending < 0 || lowestPending > sequence)) {
      throw new IllegalArgumentException(
          "lowestPending must be 0 to " + sequence + ", was " + lowestPending);
    }
  }

  public static Proposal noop() {
    return new Proposal(RaftEntry.NOOP, 0, 0, 0, EMPTY);
  }

  public static Proposal raiseVersions() {
    return new Proposal(RaftEntry.RAISE_VERSIONS, 0, 0, 0, EMPTY);
  }

  public static Proposal command(byte[] payload) {
    return new Proposal(RaftEntry.COMMAND, 0, 0, 0, payload);
  }

  public static Proposal command(long session, long sequence, long lowestPending, byte[] payload) {
    return new Proposal(RaftEntry.COMMAND, session, sequence, lowestPending, payload);
  }

  public static Proposal openSession() {
    return new Proposal(RaftEntry.SESSION, 0, 0, 0, EMPTY);
  }

  /** The request of a member for a session that belongs to a client. */
  public static Proposal openSessionFor(long owner) {
    return new Proposal(RaftEntry.SESSION, 0, 0, 0, new ByteWriter().int64(owner).toByteArray());
  }

  /** The entry for this request for a session, with the time-out that all replicas then apply. */
  public Proposal withSessionTimeout(long timeoutMillis) {
    long owner = payload.length == Long.BYTES ? Math.max(0, new ByteReader(payload).int64()) : 0;
    return new Proposal(
        RaftEntry.SESSION,
        0,
        0,
        0,
        new ByteWriter().varint(timeoutMillis).varint(owner).toByteArray());
  }

  static Proposal configuration(Electorate configuration) {
    return new Proposal(RaftEntry.CONFIGURATION, 0, 0, 0, Electorate.CODEC.encode(configuration));
  }
}
