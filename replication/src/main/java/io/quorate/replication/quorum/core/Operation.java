package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.Consistency;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;

/** The state of one operation at its coordinator. */
public final class Operation {
  public enum Kind {
    GET,
    PUT,
    DELETE
  }

  /** The progress of the operation. */
  enum Phase {
    /** Asking replicas which version they hold. */
    ASK,
    /** Making sure that enough replicas hold the version that is to be returned. */
    WRITE_BACK,
    /** Writing a new version. */
    WRITE,
    /** Acknowledged; waiting for the other replicas, which get a hint otherwise. */
    LINGER
  }

  final long id;
  final Kind kind;
  final Key key;
  final Consistency level;

  /** The value that a put writes. */
  final byte[] value;

  final long expiryMillis;
  final long startNanos;
  final long deadlineNanos;

  /** Bits of {@link #wireId} that are the operation's own. */
  private static final int ID_BITS = 48;

  private static final long MAX_PLANS = 1L << 62 - ID_BITS;

  /**
   * Within what a replica that was told of a newer epoch has learned of it, if nothing is wrong.
   */
  private static final long LAG_NANOS = 10_000_000;

  /** The number of times that the wait for a lagging replica, or for an answer, is doubled. */
  static final int MAX_DOUBLINGS = 4;

  Plan plan;
  private long plans;
  Phase phase = Phase.ASK;

  /** By position in {@link Plan#replicas}, as the bits of the sets below. */
  private QuorumMessage.Held[] answers;

  /** Why each has refused; null while none has. */
  private QuorumMessage.Reason[] reasons;

  long asked;

  /** Replicas that have told which version they hold. */
  long answered;

  /** Replicas that hold {@link #cell} or a newer version. */
  long holders;

  /** Replicas that have refused this attempt for good. */
  long refused;

  /** The cell that is written or written back. */
  Cell cell;

  /** The writes of the same key; null for a read, and after the end. */
  KeyWriteQueues.KeyQueue queue;

  /** True if the key to delete was absent. */
  boolean deletesNothing;

  long sentNanos;
  int resends;

  /** Replicas that were asked for the value and have not answered since. */
  long owingValue;

  /** Replicas that are behind the placement's epoch, and are to be asked again before long. */
  private long lagging;

  private long laggedNanos;
  private int lags;

  /** True if a replica was asked for the value of the version that is to be returned. */
  boolean fetching;

  

  public Operation(
      long id,
      Kind kind,
      Key key,
      Consistency level,
      byte[] value,
      long expiryMillis,
      long startNanos,
      long deadlineNanos) {
    this.id = id;
    this.kind = kind;
    this.key = key;
    this.level = level;
    this.value = value;
    this.expiryMillis = expiryMillis;
    this.startNanos = startNanos;
    this.deadlineNanos = deadlineNanos;
  }

  

  /** The ID in messages: the number of the operation and how often it was replanned. */
  long wireId() {
    return plans << ID_BITS | id;
  }

  /** The number of the operation that messages with {@code wireId} are about. */
  static long idOf(long wireId) {
    return wireId & (1L << ID_BITS) - 1;
  }

  /**
   * Returns whether it has gone over to another placement, so that others than its replicas may
   * hold it.
   */
  boolean replanned() {
    return plans > 0;
  }

  /** Begins its quorum. */
  void plan(Plan first) {
    plan = first;
    answers = new QuorumMessage.Held[first.replicas().size()];
  }

  /** Begins its quorum anew among other replicas. */
  void replan(Plan next) {
    plan(next);
    plans = (plans + 1) % MAX_PLANS;
    reasons = null;
    asked = 0;
    owingValue = 0;
    answered = 0;
    holders = 0;
    refused = 0;
    resends = 0;
    lagging = 0;
    lags = 0;
    fetching = false;
  }

  /**
   * The replica has told what it holds; of two answers the newer counts, or that with the value.
   */
  void heard(int replica, QuorumMessage.Held held) {
    QuorumMessage.Held before = answers[replica];
    int order = before == null ? 1 : held.tag().compareTo(before.tag());
    if (order > 0 || order == 0 && held.hasValue()) {
      answers[replica] = held;
    }
    answered |= 1L << replica;
    refused &= ~(1L << replica);
  }

  /** Returns whether {@code reply} answers the requests of the present phase. */
  boolean awaits(QuorumMessage.Reply reply) {
    return phase == Phase.ASK
        ? reply instanceof QuorumMessage.Held
        : reply instanceof QuorumMessage.Stored;
  }

  /**
   * The wait before the next resend. Round trips extend it to at most a third of the operation's
   * time-out, so that a few late answers in the past cannot prevent a resend.
   */
  long resendNanos(ReplicaLatencyTracker peers) {
    long awaited =
        phase == Phase.ASK ? asked & ~answered | owingValue : plan.all() & ~(holders | refused);
    long nanos =
        Math.min(peers.timeoutNanos(plan.replicas(), awaited), (deadlineNanos - startNanos) / 3);
    return Math.max(nanos, ReplicaLatencyTracker.MIN_RESEND_NANOS << Math.min(resends, MAX_DOUBLINGS));
  }

  /** The replica holds {@link #cell}. */
  void holds(int replica) {
    holders |= 1L << replica;
    refused &= ~(1L << replica);
  }

  void refuses(int replica, QuorumMessage.Reason reason) {
    notes(replica, reason);
    refused |= 1L << replica;
  }

  /** The replica cannot do its part, or not yet. */
  void notes(int replica, QuorumMessage.Reason reason) {
    if (reasons == null) {
      reasons = new QuorumMessage.Reason[answers.length];
    }
    reasons[replica] = reason;
  }

  /** The replica does not go by the placement of this attempt yet, but is about to. */
  void lags(int replica, long nowNanos) {
    if (lagging == 0) {
      laggedNanos = nowNanos;
    }
    lagging |= 1L << replica;
  }

  /** Those that lagged long enough ago to be asked again, each time told of once. */
  long takeLagging(long nowNanos) {
    if (lagging == 0 || nowNanos - laggedNanos < LAG_NANOS << Math.min(lags, MAX_DOUBLINGS)) {
      return 0;
    }
    long due = lagging;
    lagging = 0;
    lags++;
    return due;
  }

  /**
   * The problem of each of {@code replicas}, for error messages.
   *
   * @param silence why a replica says nothing
   */
  Map<NodeId, String> problemsOf(long replicas, Function<NodeId, String> silence) {
    Map<NodeId, String> problems = new LinkedHashMap<>();
    for (NodeId node : plan.nodesOf(replicas)) {
      QuorumMessage.Reason reason = reasons == null ? null : reasons[plan.indexOf(node)];
      problems.put(node, reason == null ? silence.apply(node) : reason.toString());
    }
    return problems;
  }

  /** The answer of the replica; null if there is none. */
  QuorumMessage.Held answerOf(int replica) {
    return answers[replica];
  }

  /** Replicas that have refused to tell which version they hold. */
  long declined() {
    long declined = refused;
    for (int i = 0; reasons != null && i < reasons.length; i++) {
      declined |= reasons[i] == null ? 0 : 1L << i;
    }
    return declined;
  }

  /** The newest version that was told of; {@link Cell#NONE} if none. */
  Cell newest() {
    Cell newest = Cell.NONE;
    for (QuorumMessage.Held held : answers) {
      if (held != null && held.tag().compareTo(newest.tag()) > 0) {
        newest = held.cell();
      }
    }
    return newest;
  }

  /** The newest version with its value, null if nobody has sent the value yet. */
  Cell newestWithValue() {
    Cell newest = newest();
    if (newest.isTombstone()) {
      return newest;
    }
    for (QuorumMessage.Held held : answers) {
      if (held != null && held.hasValue() && held.tag().equals(newest.tag())) {
        return held.cell();
      }
    }
    return null;
  }

  /** Which replicas are known to hold {@code tag} or a newer version. */
  long holdersOf(Tag tag) {
    long nodes = 0;
    for (int i = 0; i < answers.length; i++) {
      if (answers[i] != null && answers[i].tag().compareTo(tag) >= 0) {
        nodes |= 1L << i;
      }
    }
    return nodes;
  }
}
