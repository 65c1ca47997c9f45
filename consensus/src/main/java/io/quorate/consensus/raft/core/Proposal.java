package io.quorate.consensus.raft.core;

import io.quorate.core.codec.ByteWriter;

/**
 * A proposed entry of the log.
 *
 * @param kind one of {@link Entry}'s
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
    return new Proposal(Entry.NOOP, 0, 0, 0, EMPTY);
  }

  public static Proposal command(byte[] payload) {
    return new Proposal(Entry.COMMAND, 0, 0, 0, payload);
  }

  public static Proposal command(long session, long sequence, long lowestPending, byte[] payload) {
    return new Proposal(Entry.COMMAND, session, sequence, lowestPending, payload);
  }

  public static Proposal openSession() {
    return new Proposal(Entry.SESSION, 0, 0, 0, EMPTY);
  }

  /** As above, with the time-out that all replicas apply from this entry on. */
  public static Proposal openSession(long timeoutMillis) {
    return new Proposal(Entry.SESSION, 0, 0, 0, new ByteWriter().varint(timeoutMillis).toByteArray());
  }

  static Proposal configuration(Electorate configuration) {
    return new Proposal(
        Entry.CONFIGURATION, 0, 0, 0, Electorate.CODEC.encode(configuration));
  }
}
