package io.quorate.consensus.store.state;

import io.quorate.consensus.store.state.TurnRequest.Answer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The callers that wait for locks and other resources, in the order of their requests. The leader
 * of a store keeps these queues in memory; they are not part of the replicated state.
 *
 * <p>A queue only decides the order. A resource belongs to the caller that has written its keys,
 * and a caller whose turn it is may still find them written by a program that did not queue. So a
 * queue may be lost, or exist on two nodes for a moment, without harm.
 *
 * <p>The holder of a lock may {@linkplain #handOver hand it over}: its successor then deletes and
 * writes the key with one command, which saves a commit. The holder deletes the key itself unless
 * it learns that this has happened.
 *
 * <p>The records must not change during a call of a method that takes them. Thread-safe.
 */
public final class WaitQueues {
  /** The time that a caller has to write its keys before the next one gets its turn as well. */
  public static final long GRACE_NANOS = 300_000_000;

  /** The time from a handover within which the holder is expected to have deleted the key. */
  private static final long RELEASE_NANOS = 3 * GRACE_NANOS;

  /** Times are subtracted before they are compared, since the clock may wrap around. */
  private static final Comparator<Waiting> ORDER =
      (left, right) -> {
        long laterNanos = left.sinceNanos - right.sinceNanos;
        return laterNanos != 0 ? Long.signum(laterNanos) : Long.compare(left.number, right.number);
      };

  private final KeyInterestIndex<Line> lines = new KeyInterestIndex<>();

  /** Lines whose resources have changed since {@link #settle}. */
  private final Set<Line> changed = new LinkedHashSet<>();

  /** Lines that wait for a caller which may be gone: it has its turn, or needs several keys. */
  private final Set<Line> polled = new LinkedHashSet<>();

  private long numbers;

  /** True if there are no lines; read without a lock for each command. */
  private volatile boolean empty = true;

  /** Sends answers to a caller. */
  public interface Caller {
    /** Returns whether the caller no longer waits. */
    boolean isGone();

    void answer(TurnReply reply);
  }

  private static final class Waiting {
    final TurnRequest turn;
    final long sinceNanos;
    final long number;
    Caller caller;

    Waiting(TurnRequest turn, long sinceNanos, long number, Caller caller) {
      this.turn = turn;
      this.sinceNanos = sinceNanos;
      this.number = number;
      this.caller = caller;
    }
  }

  /** A caller whose turn it is; {@code left} of its keys are not written yet. */
  private static final class Grant {
    final long id;
    final long atNanos;
    final Answer answer;

    /** Receives the outcome of {@link #handOver}: true if the keys were written. */
    final Consumer<Boolean> ended;

    int left;

    Grant(TurnRequest turn, long atNanos, Answer answer, Consumer<Boolean> ended) {
      this.answer = answer;
      this.ended = ended;
      this.id = turn.id();
      this.atNanos = atNanos;
      this.left = turn.size();
    }
  }

  private static final class Line {
    final KeyFilter resource;
    final TreeSet<Waiting> waiting = new TreeSet<>(ORDER);
    final Map<Long, Waiting> byId = new HashMap<>();
    final Deque<Grant> grants = new ArrayDeque<>();

    /** The callers in {@link #waiting} that only try once. */
    final TreeSet<Waiting> impatient = new TreeSet<>(ORDER);

    /** The highest capacity that a caller has named; it differs while processes are updated. */
    int maxCapacity;

    /** True from a handover until the key changes, for up to {@link #RELEASE_NANOS}. */
    boolean released;

    long releasedNanos;

    Line(KeyFilter resource) {
      this.resource = resource;
    }

    void remove(Waiting caller) {
      waiting.remove(caller);
      byId.remove(caller.turn.id());
      impatient.remove(caller);
    }

    /** Returns whether any grant was {@code unused}. */
    boolean revoke(Predicate<Grant> unused) {
      grants.stream().filter(unused).forEach(grant -> grant.ended.accept(false));
      return grants.removeIf(unused);
    }

    boolean hasSuccessor() {
      return !waiting.isEmpty() && waiting.first().turn.shortcut() == Answer.TAKE_OVER;
    }

    int granted() {
      return grants.stream().mapToInt(grant -> grant.left).sum();
    }
  }

  public boolean isEmpty() {
    return empty;
  }

  /** The number of callers that wait for {@code resource}. */
  public synchronized int waiting(KeyFilter resource) {
    Line line = lines.first(resource);
    return line == null ? 0 : line.waiting.size();
  }

  /** Adds a caller to its line, or updates the request of a caller that is in the line. */
  public synchronized void join(
      TurnRequest turn, Caller caller, RecordTable records, long nowNanos) {
    Line line = lines.first(turn.resource());
    if (line == null) {
      line = new Line(turn.resource());
      lines.add(turn.resource(), line);
      empty = false;
    }
    line.revoke(grant -> grant.id == turn.id());
    Waiting known = line.byId.get(turn.id());
    if (known != null) {
      known.caller = caller;
    } else {
      Waiting waiting = new Waiting(turn, nowNanos - turn.waitedNanos(), numbers++, caller);
      line.waiting.add(waiting);
      line.byId.put(turn.id(), waiting);
      if (!turn.patient()) {
        line.impatient.add(waiting);
      }
      line.maxCapacity = Math.max(line.maxCapacity, turn.capacity());
    }
    serve(line, records, nowNanos);
  }

  /** Records that the caller {@code id} will not write the keys of its turn. */
  public synchronized void decline(
      KeyFilter resource, long id, RecordTable records, long nowNanos) {
    Line line = lines.first(resource);
    if (line != null && line.revoke(grant -> grant.id == id)) {
      serve(line, records, nowNanos);
    }
  }

  /**
   * Offers the released value of {@code key} to the first caller in its line.
   *
   * @param ended called once: with true if the value is gone, and with false if it may still exist
   */
  public synchronized void handOver(
      byte[] key,
      ReleasedValue released,
      Consumer<Boolean> ended,
      RecordTable records,
      long nowNanos) {
    Line line = lines.first(new KeyFilter(key, true));
    if (line != null) {
      // Removes the callers that are gone.
      serve(line, records, nowNanos);
    }
    StoreRecord found = records.get(key);
    boolean exists = found != null && found.version() == released.version();
    if (line == null || !exists || !line.grants.isEmpty() || !line.hasSuccessor()) {
      ended.accept(false);
      return;
    }
    Waiting next = line.waiting.first();
    line.remove(next);
    line.grants.add(new Grant(next.turn, nowNanos, Answer.TAKE_OVER, ended));
    line.released = true;
    line.releasedNanos = nowNanos;
    polled.add(line);
    next.caller.answer(new TurnReply(Answer.TAKE_OVER, Optional.of(released), line.hasSuccessor()));
  }

  /** Records that {@code key} has received its first value, or has lost its value. */
  public synchronized void changed(byte[] key, boolean written) {
    lines.forEach(
        key,
        line -> {
          changed.add(line);
          line.released = false;
          Grant first = line.grants.peekFirst();
          if (written && first != null && --first.left == 0) {
            line.grants.removeFirst().ended.accept(true);
          }
        });
  }

  /** Serves the lines whose resources have changed. */
  public synchronized void settle(RecordTable records, long nowNanos) {
    if (!changed.isEmpty()) {
      List<Line> due = List.copyOf(changed);
      changed.clear();
      due.forEach(line -> serve(line, records, nowNanos));
    }
  }

  /** Skips callers that are gone, or have not written the keys of their turn in time. */
  public synchronized void tick(RecordTable records, long nowNanos) {
    List.copyOf(polled).forEach(line -> serve(line, records, nowNanos));
  }

  /** Removes all lines, since another node leads. */
  public synchronized void clear() {
    List<Waiting> all = new ArrayList<>();
    lines.forEach(line -> all.addAll(line.waiting));
    lines.forEach(line -> line.revoke(grant -> true));
    lines.clear();
    empty = true;
    changed.clear();
    polled.clear();
    all.forEach(waiting -> waiting.caller.answer(TurnReply.of(Answer.AGAIN)));
  }

  private void serve(Line line, RecordTable records, long nowNanos) {
    line.revoke(grant -> nowNanos - grant.atNanos >= GRACE_NANOS);
    int written = -1;
    int blockedCapacity = 0;
    Waiting next = line.waiting.isEmpty() ? null : line.waiting.first();
    while (next != null && blockedCapacity < line.maxCapacity) {
      Waiting following = line.waiting.higher(next);
      TurnRequest turn = next.turn;
      if (next.caller.isGone()) {
        line.remove(next);
      } else if (turn.capacity() > blockedCapacity) {
        if (written < 0) {
          written = count(line.resource, records, line.maxCapacity);
        }
        if (written + line.granted() + turn.size() > turn.capacity()) {
          // Only callers with a higher capacity may overtake.
          blockedCapacity = turn.capacity();
        } else {
          grant(line, next, nowNanos);
        }
      }
      next = following;
    }
    // After an unused handover, a caller that tries once must not overtake the holder's deletion.
    line.released &= nowNanos - line.releasedNanos < RELEASE_NANOS;
    if (!line.impatient.isEmpty() && line.grants.isEmpty() && !line.released) {
      answerImpatient(line);
    }
    // A caller that needs several keys may hold up others while some are free.
    boolean mayHoldUp = !line.waiting.isEmpty() && line.waiting.first().turn.size() > 1;
    if (line.grants.isEmpty() && !mayHoldUp && !line.released) {
      polled.remove(line);
    } else {
      polled.add(line);
    }
    if (line.waiting.isEmpty() && line.grants.isEmpty() && !line.released) {
      lines.remove(line.resource, line);
      empty = lines.isEmpty();
    }
  }

  private void grant(Line line, Waiting next, long nowNanos) {
    Answer shortcut = next.turn.shortcut();
    Answer answer = shortcut == Answer.ADD ? shortcut : Answer.GO;
    line.remove(next);
    line.grants.add(new Grant(next.turn, nowNanos, answer, written -> {}));
    boolean handsOver = shortcut == Answer.TAKE_OVER && line.hasSuccessor();
    next.caller.answer(new TurnReply(answer, Optional.empty(), handsOver));
  }

  /**
   * Answers all callers that do not wait. If others wait, the resource is reserved for them.
   * Otherwise the callers may try, even if the resource is taken as far as this replica knows: its
   * holder may have released it just before, and the log determines the order.
   */
  private static void answerImpatient(Line line) {
    boolean kept = line.waiting.size() > line.impatient.size();
    for (Waiting waiting : List.copyOf(line.impatient)) {
      line.remove(waiting);
      waiting.caller.answer(TurnReply.of(kept ? Answer.TAKEN : Answer.GO));
    }
  }

  /** The number of keys of {@code resource} that have values, counted up to {@code capacity}. */
  private static int count(KeyFilter resource, RecordTable records, int capacity) {
    if (resource.whole()) {
      return records.get(resource.bytes()) == null ? 0 : 1;
    }
    return records.count(resource.bytes(), ScanRange.endOf(resource.bytes()), capacity);
  }
}
