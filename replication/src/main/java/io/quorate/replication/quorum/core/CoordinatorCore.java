package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import io.quorate.replication.Tag;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.Consistency;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Coordinates operations: decides whom to ask, when enough have answered, and what that means.
 * Pure: it is told of time, answers and ticks, and says what is to be done through {@link Effects}.
 *
 * <p>A strong operation is the register of Attiya, Bar-Noy and Dolev.
 *
 * <ul>
 *   <li>Every operation first asks a read quorum which version it holds.
 *   <li>A write takes a tag above all of those, sends it with its value to every replica, and is
 *       acknowledged when a write quorum holds it. Since the two quorums meet, the tag is above
 *       that of every write that was acknowledged before this one began, whatever the clocks say.
 *   <li>A read returns the newest version once so many replicas hold it that every later read meets
 *       one of them. If the quorum agrees they do, and one round trip was enough; otherwise the
 *       version is written back first. So no later read returns an older one, also if the write
 *       itself never completes.
 *   <li>A deletion is a write of a tombstone, also of a key that the quorum does not know: a value
 *       may be on its way.
 * </ul>
 *
 * <p>The writes of one key take their tags in the order of their starts, at every level.
 *
 * <p>Under another placement every operation that has not ended begins its quorum anew, among the
 * replicas of that placement and under the tag that it has. Answers to what was asked before count
 * for nothing then: a replica may have answered when others were to be asked beside it.
 *
 * <p>An attempt is repeated under the same tag and never under another: what nobody knows the fate
 * of takes effect at most once. Replicas that had not acknowledged a write in time get a hint,
 * which counts for nothing.
 *
 * @see <a href="https://doi.org/10.1145/200836.200869">Attiya, Bar-Noy, Dolev, Sharing memory
 *     robustly in message-passing systems</a>
 */
public final class CoordinatorCore {
  private static final long LINGER_NANOS = 2_000_000_000;

  /** Actions that the driver must take. */
  public interface Effects {
    void send(NodeId to, QuorumMessage.Request request);

    /** The operation has ended; told exactly once for each. */
    void complete(long operation, Outcome outcome);

    /** Keep {@code cell} for a replica that may have missed it. */
    void hint(NodeId target, Key key, Cell cell);

    /** A replica has a newer placement: to be learned, and then told by {@link #replan}. */
    void isStale(NodeId replica, long newerEpoch);

    /** The replica lets an operation wait: to be found out why. */
    default void isUnreachable(NodeId replica) {}

    /** Returns whether {@code operation} would wait too long for the replica's link. */
    default boolean isOverloaded(NodeId replica, long operation) {
      return false;
    }

    /** Returns whether the answers to this node's reads wait in a queue on their way. */
    default boolean isLinkFull() {
      return false;
    }

    /** Why the replica does not answer, as far as that is known. */
    default String whyUnreachable(NodeId replica) {
      return "it has not answered";
    }
  }

  /** The outcome of an operation. */
  public sealed interface Outcome {
    /**
     * It is done.
     *
     * @param cell of a read what was found, of a write what was written
     * @param changed whether a value was written or deleted; false for the deletion of an absent
     *     key
     */
    record Done(Cell cell, boolean changed) implements Outcome {}

    /** It has had no effect and never will. */
    record Refused(String reason) implements Outcome {}

    /** It may have taken effect, or may at any later time. */
    record Indeterminate(String reason) implements Outcome {}
  }

  /** Gives the plan of an operation under the current placement. */
  public interface Planner {
    Plan plan(Operation operation);
  }

  private final TagClock clock;
  private final WriteVersionGenerator versions;
  private final Planner planner;
  private final Effects effects;
  private final ReplicaLatencyTracker peers;
  private final Map<Long, Operation> operations = new LinkedHashMap<>();
  private final KeyWriteQueues writes = new KeyWriteQueues();
  private long epoch;
  private int lingering;

  public CoordinatorCore(TagClock clock, Planner planner, Effects effects) {
    this.clock = clock;
    this.versions = new WriteVersionGenerator(clock);
    this.planner = planner;
    this.effects = effects;
    this.peers = new ReplicaLatencyTracker(clock.self());
  }

  /** Operations that have not ended. */
  public int pending() {
    return operations.size() - lingering;
  }

  /** Returns whether anything waits for {@link #tick}. */
  public boolean isIdle() {
    return operations.isEmpty();
  }

  /** Returns whether answers to requests with this number still count. */
  public boolean awaits(long wireId) {
    Operation operation = operations.get(Operation.idOf(wireId));
    return operation != null && operation.wireId() == wireId;
  }

  /** Begins an operation under the placement of {@code epoch}. */
  public void start(Operation operation, long epoch) {
    this.epoch = epoch;
    operations.put(operation.id, operation);
    if (operation.kind != Operation.Kind.GET) {
      writes.add(operation);
    }
    try {
      begin(operation);
    } catch (RuntimeException e) {
      failed(operation, e);
    }
  }

  /** Fails an operation that threw an exception; all other operations continue. */
  private void failed(Operation operation, RuntimeException e) {
    if (operations.remove(operation.id) == null) {
      throw e;
    }
    writes.remove(operation);
    if (operation.phase == Operation.Phase.LINGER) {
      lingering--;
    } else if (operation.phase == Operation.Phase.WRITE) {
      effects.complete(operation.id, new Outcome.Indeterminate("it has failed: " + e));
    } else {
      effects.complete(operation.id, new Outcome.Refused("it has failed: " + e));
    }
  }

  private void begin(Operation operation) {
    operation.plan(planner.plan(operation));
    if (operation.kind == Operation.Kind.PUT
        && operation.level == Consistency.ONE
        && operation.queue.isNext(operation)) {
      write(
          operation,
          Cell.value(versionAtOne(operation), operation.expiryMillis, operation.value),
          operation.startNanos);
    } else if (operation.kind != Operation.Kind.GET || admitsRead(operation)) {
      askEnough(operation, operation.startNanos);
    }
  }

  private Tag versionAtOne(Operation operation) {
    versions.saw(operation.key, operation.queue.newest());
    return versions.next(operation.key);
  }

  /** Continues the writes that have waited for the version of an earlier write. */
  private void resumeWrites(long nowNanos) {
    for (Operation next = writes.takeDue(); next != null; next = writes.takeDue()) {
      try {
        decide(next, nowNanos);
      } catch (RuntimeException e) {
        failed(next, e);
      }
    }
  }

  /** Refuses a read whose value would wait too long for this node's link, from any replica. */
  private boolean admitsRead(Operation operation) {
    long readers = operation.plan.readers();
    if (readers != 0 && uncrowded(operation, readers) == 0) {
      end(
          operation,
          new Outcome.Refused(
              "overloaded: earlier reads still wait for " + operation.plan.nodesOf(readers)));
      return false;
    }
    peers.readBegan();
    return true;
  }

  /** Those of {@code replicas} whose queues are short enough for {@code operation}. */
  private long uncrowded(Operation operation, long replicas) {
    long able = replicas;
    for (int i = 0; i < operation.plan.replicas().size(); i++) {
      if (effects.isOverloaded(operation.plan.replicas().get(i), operation.id)) {
        able &= ~(1L << i);
      }
    }
    return able;
  }

  /**
   * There is a version of {@code key}: later ones that this node writes at {@code ONE} are newer.
   */
  public void saw(Key key, Tag tag) {
    versions.saw(key, tag);
  }

  /** A replica has answered. Answers to what has ended, and second answers, change nothing. */
  public void answered(NodeId from, QuorumMessage.Reply reply, long nowNanos) {
    peers.heard(from, nowNanos);
    Operation operation = operations.get(Operation.idOf(reply.operation()));
    if (operation == null
        || operation.wireId() != reply.operation()
        || operation.plan.indexOf(from) < 0) {
      return;
    }
    peers.answered(from, nowNanos - operation.sentNanos);
    if (operation.awaits(reply)) {
      peers.measured(from, nowNanos - operation.sentNanos);
    }
    try {
      answered(operation, operation.plan.indexOf(from), reply, nowNanos);
    } catch (RuntimeException e) {
      failed(operation, e);
    }
    resumeWrites(nowNanos);
  }

  private void answered(
      Operation operation, int replica, QuorumMessage.Reply reply, long nowNanos) {
    operation.owingValue &= ~(1L << replica);
    switch (reply) {
      case QuorumMessage.Held held -> {
        versions.saw(operation.key, held.tag());
        if (operation.phase == Operation.Phase.ASK) {
          operation.heard(replica, held);
          decide(operation, nowNanos);
        }
      }
      case QuorumMessage.Stored _ -> {
        if (operation.phase != Operation.Phase.ASK) {
          operation.holds(replica);
          written(operation);
        }
      }
      case QuorumMessage.Refused refused -> refused(operation, replica, refused, nowNanos);
    }
  }

  /**
   * The placement is that of {@code epoch} now; the planner knows it. What a replica has been asked
   * is asked again at once, of the replicas that are to be asked now.
   */
  public void replan(long epoch, long nowNanos) {
    this.epoch = epoch;
    for (Operation operation : List.copyOf(operations.values())) {
      if (operation.phase == Operation.Phase.LINGER) {
        continue;
      }
      operation.replan(planner.plan(operation));
      if (operation.phase == Operation.Phase.ASK) {
        askEnough(operation, nowNanos);
      } else {
        sendWrites(operation, nowNanos);
      }
    }
  }

  private void refused(
      Operation operation, int replica, QuorumMessage.Refused refused, long nowNanos) {
    if (refused.reason() == QuorumMessage.Reason.OTHER_EPOCH && refused.epoch() > epoch) {
      effects.isStale(operation.plan.replicas().get(replica), refused.epoch());
    }
    if (refused.reason() == QuorumMessage.Reason.OTHER_EPOCH && refused.epoch() < epoch) {
      operation.lags(replica, nowNanos);
    }
    if (refused.reason().isTransient()) {
      operation.notes(replica, refused.reason());
      // Another replica may do; this one is asked again with the next resend, or as it lags.
      if (operation.phase == Operation.Phase.ASK) {
        operation.fetching = false;
        askOneMore(operation, nowNanos);
        if (operation.kind != Operation.Kind.GET) {
          // A replica that does not answer reads may take writes.
          decide(operation, nowNanos);
        }
      }
      return;
    }
    if (operation.phase == Operation.Phase.WRITE_BACK
        && refused.reason() == QuorumMessage.Reason.TOO_OLD
        && operation.cell.isAbsentAt(clock.wallMillis())) {
      // The replica has forgotten this deletion or expiry, which all replicas held by then.
      operation.holds(replica);
      written(operation);
      return;
    }
    operation.refuses(replica, refused.reason());
    if (operation.phase == Operation.Phase.ASK) {
      operation.fetching = false;
      askOneMore(operation, nowNanos);
      decide(operation, nowNanos);
    } else if (operation.phase == Operation.Phase.WRITE) {
      failIfHopeless(operation);
    }
  }

  /** Ends a write that can no longer be acknowledged. */
  private void failIfHopeless(Operation operation) {
    if (!Quota.allMet(operation.plan.write(), operation.plan.all() & ~operation.refused)) {
      // Each refusal says that this replica does not hold it; only all together say that nobody
      // does.
      boolean none = !operation.replanned() && operation.refused == operation.plan.all();
      String reason =
          "replicas refused: " + operation.problemsOf(operation.refused, effects::whyUnreachable);
      end(operation, none ? new Outcome.Refused(reason) : new Outcome.Indeterminate(reason));
    }
  }

  /** Asks as many replicas as the quorum needs, the quickest first. */
  private void askEnough(Operation operation, long nowNanos) {
    long needed = needed(operation);
    while (needed != 0) {
      boolean forValue = operation.kind == Operation.Kind.GET && operation.asked == 0;
      long able = forValue ? uncrowded(operation, needed) : needed;
      ask(
          operation,
          peers.quickest(operation.plan.replicas(), able == 0 ? needed : able),
          nowNanos);
      needed = needed(operation);
    }
  }

  /** Those not asked yet that count towards a quota which those asked do not meet. */
  private static long needed(Operation operation) {
    return Quota.lacking(operation.plan.read(), operation.asked) & ~operation.asked;
  }

  private void askOneMore(Operation operation, long nowNanos) {
    long left = operation.plan.readers() & ~operation.asked;
    if (left != 0) {
      ask(operation, peers.quickest(operation.plan.replicas(), left), nowNanos);
    }
  }

  private void ask(Operation operation, int replica, long nowNanos) {
    boolean wantsValue =
        operation.kind == Operation.Kind.GET
            && (operation.asked == 0 || operation.level == Consistency.ONE);
    operation.asked |= 1L << replica;
    operation.sentNanos = nowNanos;
    read(operation, replica, wantsValue && mayAskForValue(operation, nowNanos));
  }

  private void read(Operation operation, int replica, boolean withValue) {
    operation.owingValue |= withValue ? 1L << replica : 0;
    effects.send(
        operation.plan.replicas().get(replica),
        new QuorumMessage.Read(
            operation.wireId(),
            epoch,
            operation.key,
            withValue,
            operation.level != Consistency.ONE));
  }

  /** Repeats the reads of {@code replicas}; only those that owe the value are asked for it. */
  private void readAgain(Operation operation, long replicas) {
    for (long left = replicas; left != 0; left &= left - 1) {
      int replica = Long.numberOfTrailingZeros(left);
      read(operation, replica, (operation.owingValue & 1L << replica) != 0);
    }
  }

  /**
   * A late value of a replica that answers is probably in a queue. A second copy would make that
   * queue longer, and so cause further copies.
   */
  private boolean mayAskForValue(Operation operation, long nowNanos) {
    return operation.owingValue == 0
        || operation.plan.nodesOf(operation.owingValue).stream()
            .noneMatch(replica -> peers.isAnswering(replica, nowNanos))
        || peers.takeSpareCopy();
  }

  private void decide(Operation operation, long nowNanos) {
    if (!Quota.allMet(operation.plan.read(), operation.answered)) {
      return;
    }
    Cell newest = operation.newest();
    boolean absent = newest.isAbsentAt(clock.wallMillis());
    if (operation.kind != Operation.Kind.GET) {
      operation.deletesNothing = operation.kind == Operation.Kind.DELETE && absent;
      beginWrite(operation, nowNanos);
      return;
    }
    long holders = operation.holdersOf(newest.tag());
    boolean agreed =
        operation.level == Consistency.ONE
            || newest.tag().isNone()
            || Quota.allMet(operation.plan.hold(), holders);
    Cell cell = operation.newestWithValue();
    boolean valueWanted = !absent || !agreed;
    if (cell == null && valueWanted) {
      fetch(operation, holders, nowNanos);
    } else if (agreed) {
      end(operation, new Outcome.Done(cell == null ? newest : cell, false));
    } else {
      operation.phase = Operation.Phase.WRITE_BACK;
      operation.cell = cell;
      operation.holders |= holders;
      sendWrites(operation, nowNanos);
    }
  }

  private void fetch(Operation operation, long holders, long nowNanos) {
    long able = holders & ~operation.refused & ~operation.owingValue;
    if (!operation.fetching && able != 0 && mayAskForValue(operation, nowNanos)) {
      operation.fetching = true;
      operation.sentNanos = nowNanos;
      long untried = able & ~operation.declined();
      read(
          operation,
          peers.quickest(operation.plan.replicas(), untried == 0 ? able : untried),
          true);
    }
  }

  private void beginWrite(Operation operation, long nowNanos) {
    ReplicaCapacityCheck room = ReplicaCapacityCheck.of(operation);
    if (room.isTooLittleFor(operation.plan)) {
      end(operation, new Outcome.Refused(room.problem(operation.plan)));
      return;
    }
    if (room.isOpenFor(operation.plan)) {
      askOneMore(operation, nowNanos);
      return;
    }
    if (!operation.queue.isNext(operation)) {
      return;
    }
    long highest = operation.queue.newest().time();
    long wallMillis = Long.MAX_VALUE;
    for (int i = 0; i < operation.plan.replicas().size(); i++) {
      QuorumMessage.Held held = operation.answerOf(i);
      if (held != null) {
        highest = Math.max(highest, Math.max(held.tag().time(), held.floor()));
        wallMillis = Math.min(wallMillis, held.wallMillis());
      }
    }
    Tag tag =
        operation.level == Consistency.ONE
            ? versionAtOne(operation)
            : clock.above(highest, wallMillis);
    Cell cell =
        operation.kind == Operation.Kind.DELETE
            ? Cell.tombstone(tag)
            : Cell.value(tag, operation.expiryMillis, operation.value);
    write(operation, cell, nowNanos);
  }

  private void write(Operation operation, Cell cell, long nowNanos) {
    long able = uncrowded(operation, operation.plan.all());
    if (able != operation.plan.all() && !Quota.allMet(operation.plan.write(), able)) {
      List<NodeId> slow = operation.plan.nodesOf(operation.plan.all() & ~able);
      end(operation, new Outcome.Refused("overloaded: earlier writes still wait for " + slow));
      return;
    }
    writes.versioned(operation, cell.tag());
    operation.phase = Operation.Phase.WRITE;
    operation.cell = cell;
    operation.refused = 0;
    sendWrites(operation, nowNanos);
  }

  private void sendWrites(Operation operation, long nowNanos) {
    operation.sentNanos = nowNanos;
    sendWritesTo(operation, operation.plan.all());
  }

  /** To those of {@code replicas} that neither hold it nor have refused it. */
  private void sendWritesTo(Operation operation, long replicas) {
    QuorumMessage.Write write =
        new QuorumMessage.Write(operation.wireId(), epoch, operation.key, operation.cell);
    long waiting = replicas & ~(operation.holders | operation.refused);
    for (NodeId node : operation.plan.nodesOf(waiting)) {
      effects.send(node, write);
    }
  }

  private void written(Operation operation) {
    if (operation.phase == Operation.Phase.WRITE_BACK
        && Quota.allMet(operation.plan.hold(), operation.holders)) {
      end(operation, new Outcome.Done(operation.cell, false));
    } else if (operation.phase == Operation.Phase.WRITE
        && Quota.allMet(operation.plan.write(), operation.holders)) {
      linger(operation);
    }
    if (operation.phase == Operation.Phase.LINGER && operation.holders == operation.plan.all()) {
      operations.remove(operation.id);
      writes.remove(operation);
      lingering--;
    }
  }

  private void linger(Operation operation) {
    operation.phase = Operation.Phase.LINGER;
    lingering++;
    effects.complete(operation.id, new Outcome.Done(operation.cell, !operation.deletesNothing));
  }

  private void end(Operation operation, Outcome outcome) {
    operations.remove(operation.id);
    writes.remove(operation);
    effects.complete(operation.id, outcome);
  }

  /** Lets time pass: asks one more replica, asks again, gives up, leaves hints. */
  public void tick(long nowNanos) {
    for (Operation operation : List.copyOf(operations.values())) {
      try {
        tick(operation, nowNanos);
      } catch (RuntimeException e) {
        failed(operation, e);
      }
    }
    resumeWrites(nowNanos);
  }

  private void tick(Operation operation, long nowNanos) {
    long waitedNanos = nowNanos - operation.sentNanos;
    askLagging(operation, nowNanos);
    if (operation.phase == Operation.Phase.LINGER) {
      if (waitedNanos > LINGER_NANOS) {
        leaveHints(operation);
      }
    } else if (nowNanos - operation.deadlineNanos >= 0) {
      expire(operation);
    } else if (operation.phase == Operation.Phase.ASK && isOverdue(operation, waitedNanos)) {
      askAgain(operation, nowNanos, waitedNanos);
    } else if (operation.phase != Operation.Phase.ASK && mayResend(operation, waitedNanos)) {
      sendWrites(operation, nowNanos);
      operation
          .plan
          .nodesOf(operation.plan.all() & ~operation.holders)
          .forEach(effects::isUnreachable);
    }
  }

  /**
   * A replica that was behind the placement has learned of it by now, unless something is wrong.
   */
  private void askLagging(Operation operation, long nowNanos) {
    long lagging = operation.takeLagging(nowNanos);
    if (lagging == 0) {
      return;
    }
    if (operation.phase == Operation.Phase.ASK) {
      readAgain(operation, lagging & ~operation.answered);
    } else {
      sendWritesTo(operation, lagging);
    }
  }

  /** On a full link, all answers are late. Asking further replicas early would keep it full. */
  private boolean isOverdue(Operation operation, long waitedNanos) {
    return waitedNanos > peers.hedgeDelayNanos()
        && (!effects.isLinkFull() || waitedNanos > operation.resendNanos(peers));
  }

  /** Waits for the replicas' round trips, and longer after each resend. */
  private boolean mayResend(Operation operation, long waitedNanos) {
    if (waitedNanos <= operation.resendNanos(peers)) {
      return false;
    }
    operation.resends++;
    return true;
  }

  private void askAgain(Operation operation, long nowNanos, long waitedNanos) {
    for (NodeId unreachable : operation.plan.nodesOf(operation.asked & ~operation.answered)) {
      peers.wasSlow(unreachable, waitedNanos);
      effects.isUnreachable(unreachable);
    }
    long before = operation.asked;
    askOneMore(operation, nowNanos);
    if (operation.asked == before && mayResend(operation, waitedNanos)) {
      operation.sentNanos = nowNanos;
      readAgain(operation, operation.asked & ~operation.answered | operation.owingValue);
    }
    if (operation.kind == Operation.Kind.GET) {
      // Another holder may be asked for the value now.
      operation.fetching = false;
      decide(operation, nowNanos);
    }
  }

  private void expire(Operation operation) {
    boolean asks = operation.phase == Operation.Phase.ASK;
    long those = asks ? operation.answered : operation.holders;
    String reason =
        "no quorum within the time-out: "
            + Long.bitCount(those)
            + " of "
            + operation.plan.replicas().size()
            + (asks ? " replicas have answered, without " : " replicas hold the value, without ")
            + operation.problemsOf(operation.plan.all() & ~those, effects::whyUnreachable);
    if (operation.phase == Operation.Phase.WRITE) {
      operations.remove(operation.id);
      writes.remove(operation);
      effects.complete(operation.id, new Outcome.Indeterminate(reason));
    } else if (operation.queue != null
        && Quota.allMet(operation.plan.read(), operation.answered)
        && !operation.queue.isNext(operation)) {
      end(operation, new Outcome.Refused("an earlier write of the key still waits for a quorum"));
    } else {
      end(operation, new Outcome.Refused(reason));
    }
  }

  private void leaveHints(Operation operation) {
    operations.remove(operation.id);
    writes.remove(operation);
    lingering--;
    for (NodeId node : operation.plan.nodesOf(operation.plan.all() & ~operation.holders)) {
      effects.hint(node, operation.key, operation.cell);
    }
  }

  /** Ends everything: the store is closing. */
  public void close() {
    for (Operation operation : List.copyOf(operations.values())) {
      if (operation.phase == Operation.Phase.LINGER) {
        leaveHints(operation);
      } else if (operation.phase == Operation.Phase.WRITE) {
        end(operation, new Outcome.Indeterminate("the store was closed"));
      } else {
        end(operation, new Outcome.Refused("the store was closed"));
      }
    }
  }
}
