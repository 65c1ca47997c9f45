package io.quorate.consensus.raft.apply;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.Codec;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * The owners of the sessions that clients with grants have opened. The member that receives a
 * client's command checks the owner. Applying a command does not, so replicas of earlier releases
 * reach the same state. Thread-safe.
 *
 * <p>In a snapshot, each owner is a row of the session table with the id {@code 2^62 + session},
 * the time 0, and the owner as its lowest pending sequence. Earlier releases let such rows expire.
 */
public final class SessionOwners {
  /** The owner of a session that a member or another unrestricted peer has opened. */
  public static final long NONE = 0;

  /** The row with exactly this id is present while {@link #recorded} is true. */
  static final long FIRST_ROW = 1L << 62;

  /** Keeps one client from pushing the sessions of all others out of the table. */
  private static final int MAX_PER_OWNER = ClientSessionTable.MAX_SESSIONS / 2;

  private final Map<Long, Long> owners = new ConcurrentSkipListMap<>();

  /** False if the leader that opened the last session was of a release without owners. */
  private volatile boolean recorded;

  /** The positive number that stands for the name of a client. */
  public static long of(String name) {
    return UUID.nameUUIDFromBytes(Codec.STRING.encode(name)).getMostSignificantBits() >>> 1;
  }

  /** Returns whether {@code session} is known to belong to {@code owner}. */
  public boolean owns(long owner, long session) {
    return owners.getOrDefault(session, NONE) == owner;
  }

  /** Returns whether the owner of an applied session is unknown because of an older leader. */
  public boolean isUnrecorded(long session) {
    return !recorded && !owners.containsKey(session);
  }

  /** Returns whether {@code owner} may open another session. Costs O(sessions). */
  public boolean hasRoom(long owner) {
    return Collections.frequency(owners.values(), owner) < MAX_PER_OWNER;
  }

  /** Notes the owner of a committed session, possibly before this replica has applied it. */
  public void add(long session, long owner) {
    if (owner != NONE) {
      owners.put(session, owner);
    }
  }

  /** Applies the rest of the entry that opens {@code session}. */
  void opened(long session, ByteReader rest) {
    recorded = rest.remaining() > 0;
    add(session, recorded ? rest.varint() : NONE);
  }

  void remove(long session) {
    owners.remove(session);
  }

  /** The rows for a snapshot that has {@code sessions}. */
  SortedMap<Long, Long> rows(Set<Long> sessions) {
    SortedMap<Long, Long> rows = new TreeMap<>();
    if (recorded) {
      rows.put(FIRST_ROW, NONE);
    }
    sessions.stream()
        .filter(owners::containsKey)
        .forEach(session -> rows.put(FIRST_ROW + session, owners.get(session)));
    return rows;
  }

  void restore(Map<Long, Long> rows) {
    rows.forEach((row, owner) -> add(row - FIRST_ROW, owner));
    owners.keySet().removeIf(session -> !rows.containsKey(FIRST_ROW + session));
    recorded = rows.containsKey(FIRST_ROW);
  }
}
