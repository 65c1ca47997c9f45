package io.quorate.consensus.raft.apply;

import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.core.IndeterminateException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The table of client sessions, which deduplicates commands: it records the applied commands of
 * each session with their results, so that a command that was sent twice is applied once. The table
 * is part of the replicated state, equal on all nodes and included in every snapshot. Sessions
 * expire by log time, and the least recently used session is evicted when there are too many.
 *
 * @see <a href="https://github.com/ongardie/dissertation">Ongaro, Consensus, 6.3</a>
 */
public final class ClientSessionTable<R> {
  static final int MAX_SESSIONS = 10_000;
  private static final Logger log = LoggerFactory.getLogger(ClientSessionTable.class);
  private static final float LOAD = 0.75f;
  private static final byte[] NOTHING = {};

  /** Replaces a result, and holds the reason why the command has none. */
  record Failure(IndeterminateException cause) {}

  /** The status of a command in the session table. */
  enum Verdict {
    NEW,
    /** Applied before; its result is known. */
    KNOWN,
    /** Applied before, and its caller has acknowledged the result. */
    CONFIRMED,
    /** The session is not known any more: the command must not be applied. */
    EXPIRED
  }

  private static final class Session {
    long lastMillis;
    long lowestPending;
    final Answers<Object> answers = new Answers<>();
  }

  /**
   * Replaces an outcome that a snapshot does not contain: the command had no result, or failed, or
   * its result could not be written.
   */
  private static final Failure FORGOTTEN =
      new Failure(new IndeterminateException("applied before, but its result has expired"));

  /** The id of the row in a snapshot that holds the time-out. No session has this id. */
  private static final long TIMEOUT_ROW = 0;

  /** Applies until the log names a time-out, which logs of earlier releases do not. */
  private final long ownTimeoutMillis;

  /** The time-out in the log, so that all replicas expire the same sessions; 0 if there is none. */
  private long agreedTimeoutMillis;

  /** In the order of their latest use. */
  private final LinkedHashMap<Long, Session> sessions = new LinkedHashMap<>(16, LOAD, true);

  final SessionOwners owners = new SessionOwners();

  /** The most recently used session, cached to save a lookup; 0 and null if there is none. */
  private long latestId;

  private Session latest;

  /** A lower bound for the log time at which any session was last used. */
  private long oldestMillis;

  ClientSessionTable(long timeoutMillis) {
    this.ownTimeoutMillis = timeoutMillis;
  }

  /** Sets the time-out of all sessions to the one that a leader has written into the log. */
  void agreeOn(long timeoutMillis) {
    agreedTimeoutMillis = timeoutMillis;
  }

  void open(long id, long timeMillis) {
    Session session = new Session();
    session.lastMillis = timeMillis;
    sessions.put(id, session);
    latestId = 0;
    if (sessions.size() > MAX_SESSIONS) {
      forgetOldest();
    }
  }

  Verdict judge(RaftEntry entry) {
    Session session = session(entry.session);
    if (session == null) {
      return Verdict.EXPIRED;
    }
    session.lastMillis = entry.timeMillis;
    if (entry.lowestPending > session.lowestPending) {
      session.lowestPending = entry.lowestPending;
      session.answers.forgetBelow(entry.lowestPending);
    }
    if (entry.sequence < session.lowestPending) {
      return Verdict.CONFIRMED;
    }
    return session.answers.find(entry.sequence) >= 0 ? Verdict.KNOWN : Verdict.NEW;
  }

  /** The result or {@link Failure} of a command that is {@linkplain Verdict#KNOWN known}. */
  Object outcome(RaftEntry entry) {
    Answers<Object> answers = session(entry.session).answers;
    return answers.at(answers.find(entry.sequence));
  }

  /** Stores a result, which may be null, or a {@link Failure}. */
  void remember(RaftEntry entry, Object outcome) {
    session(entry.session).answers.add(entry.sequence, outcome);
  }

  /** Returns {@code outcome} as a result, provided that it is not a failure. */
  @SuppressWarnings("unchecked")
  static <R> R result(Object outcome) {
    return (R) outcome;
  }

  /** Removes the sessions that have been unused for the time-out. */
  void expire(long timeMillis) {
    long timeoutMillis = agreedTimeoutMillis > 0 ? agreedTimeoutMillis : ownTimeoutMillis;
    if (timeMillis - oldestMillis <= timeoutMillis) {
      return;
    }
    while (!sessions.isEmpty()) {
      oldestMillis = sessions.values().iterator().next().lastMillis;
      if (timeMillis - oldestMillis <= timeoutMillis) {
        return;
      }
      forgetOldest();
    }
  }

  /** The table, least recently used sessions first: their order is part of the state. */
  void write(ByteWriter out, Codec<R> codec, Map<Long, Long> failureRows) {
    // Earlier releases read these rows as their oldest sessions, which no command uses.
    SortedMap<Long, Long> rows = owners.rows(sessions.keySet());
    rows.putAll(failureRows);
    if (agreedTimeoutMillis > 0) {
      rows.put(TIMEOUT_ROW, agreedTimeoutMillis);
    }
    out.varint(rows.size() + sessions.size());
    rows.forEach((id, value) -> out.varint(id).varint(0).varint(value).varint(0));
    for (Map.Entry<Long, Session> entry : sessions.entrySet()) {
      Session session = entry.getValue();
      out.varint(entry.getKey()).varint(session.lastMillis).varint(session.lowestPending);
      out.varint(session.answers.size());
      session.answers.forEach(
          (sequence, outcome) -> out.varint(sequence).block(bytes(codec, outcome)));
    }
  }

  /**
   * Returns no bytes if there is no result, since released nodes support no other encoding of that
   * case.
   */
  private static <R> byte[] bytes(Codec<R> codec, Object outcome) {
    if (outcome == null || outcome instanceof Failure) {
      return NOTHING;
    }
    try {
      return codec.encode(result(outcome));
    } catch (RuntimeException e) {
      // The caller may have received the result already. A retry learns that the result is unknown.
      log.warn("result left out of a snapshot, its codec cannot write it", e);
      return NOTHING;
    }
  }

  private static <R> Object outcome(Codec<R> codec, byte[] bytes) {
    try {
      return bytes.length == 0 ? FORGOTTEN : codec.decode(bytes);
    } catch (RuntimeException e) {
      log.warn("result in a snapshot skipped, its codec cannot read it", e);
      return FORGOTTEN;
    }
  }

  /** Replaces the table, and returns the rows of the {@link FailureHistory}. */
  Map<Long, Long> read(ByteReader in, Codec<R> codec) {
    sessions.clear();
    oldestMillis = 0;
    latestId = 0;
    int count = in.count(4, "sessions");
    for (int i = 0; i < count; i++) {
      Session session = new Session();
      sessions.put(in.varint(), session);
      session.lastMillis = in.varint();
      session.lowestPending = in.varint();
      int results = in.count(2, "results");
      for (int j = 0; j < results; j++) {
        session.answers.add(in.varint(), outcome(codec, in.block()));
      }
    }
    Session row = sessions.remove(TIMEOUT_ROW);
    agreedTimeoutMillis = row == null ? 0 : row.lowestPending;
    Map<Long, Long> ownerRows = new TreeMap<>();
    Map<Long, Long> failureRows = new TreeMap<>();
    for (long id : List.copyOf(sessions.keySet())) {
      if (id >= SessionOwners.FIRST_ROW) {
        ownerRows.put(id, sessions.remove(id).lowestPending);
      } else if (id >= FailureHistory.FIRST_ROW) {
        failureRows.put(id, sessions.remove(id).lowestPending);
      }
    }
    owners.restore(ownerRows);
    return failureRows;
  }

  /** Looks up a session, and marks it as the most recently used. */
  private Session session(long id) {
    if (id != latestId) {
      latest = sessions.get(id);
      latestId = latest == null ? 0 : id;
    }
    return latest;
  }

  private void forgetOldest() {
    latestId = 0;
    Iterator<Long> oldest = sessions.keySet().iterator();
    owners.remove(oldest.next());
    oldest.remove();
  }
}
