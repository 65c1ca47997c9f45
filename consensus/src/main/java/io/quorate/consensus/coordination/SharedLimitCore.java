package io.quorate.consensus.coordination;

import io.quorate.consensus.coordination.LimitUsage.Name;
import java.util.List;
import java.util.Optional;

/**
 * Decides how many permits of a limit one process reserves, and when. Uses no clock and no I/O;
 * owned by the loop of the limit.
 *
 * <p>A round reads the stored state, calls {@link #plan}, writes the update if there is one, and
 * calls {@link #ended}. The limit holds because an update adds only permits that were free in the
 * state that was read, and is written on condition that no process has reserved since. All other
 * rules distribute the free permits.
 *
 * <p>A process that is far from the leader would hardly ever meet that condition. It writes a
 * <i>claim</i> instead, reads the state again, and uses only the claimed permits that fit the limit
 * there. Of two concurrent claims, the later one always sees the earlier one.
 */
final class SharedLimitCore {
  /** An idle process reserves for at least this time, so that it writes rarely. */
  static final long IDLE_VALID_NANOS = 5_000_000_000L;

  /** The reservation of a busy process outlasts stalls of nearly this length. */
  private static final long BUSY_VALID_NANOS = 1_000_000_000L;

  /** A busy process reserves its demand of one window, and reports its use twice in that time. */
  private static final int WINDOWS_PER_PERIOD = 10;

  /** A window has time for this number of rounds. */
  private static final int ROUNDS_PER_WINDOW = 4;

  /** Renews the name of the process well before it expires. */
  private static final long MAX_INTERVAL_NANOS = 30_000_000_000L;

  private static final int POLLS_PER_PERIOD = 200;
  private static final long MIN_PAUSE_NANOS = 5_000_000;
  private static final long MAX_PAUSE_NANOS = 1_000_000_000;

  /** Spare permits are at most these fractions of the limit and of the free permits. */
  private static final int PART_OF_LIMIT = 16;

  private static final int PART_OF_FREE = 8;

  /**
   * With a period this long, the permits that a crashed process has reserved stay unavailable for a
   * long time.
   */
  private static final long LONG_PERIOD_NANOS = 600_000_000_000L;

  /** For this part of a long period, a new process reserves few permits. */
  private static final int PROBATION_PART = 100;

  /** A published need as a multiple of the demand. Callers that wait would have asked for more. */
  private static final double GROWTH = 1.2;

  private static final double GROWTH_IF_WAITING = 2;

  /** The permits of all waiting callers together, and those of the first one. */
  record Waiters(long total, long first) {}

  /** The demand per period of a process with a shortage, and whether its callers wait. */
  record Need(long permits, boolean waiting) {}

  /**
   * The new stored state of this process.
   *
   * @param limit the limit in force
   * @param used permits that move from the reservation into a slot
   * @param held the new reservation, which may be used for {@code validNanos}
   * @param need empty if the published need stays as it is
   */
  record Update(
      long limit, Name name, long used, long held, long validNanos, Optional<Need> need) {}

  /** The end of a round. */
  enum Outcome {
    /** The update was written, or there was none. */
    DONE,
    /** Another process has reserved first. */
    CONFLICT,
    /** The read failed, or the write had no effect. */
    REFUSED,
    /** The write may have taken effect, or may do so until the next reservation. */
    UNKNOWN
  }

  /** The situation of the process after its last round. */
  private enum State {
    /** No calls lately: the process keeps spare permits, and reports the next use at once. */
    IDLE,
    /** The reservation serves the calls, and is refilled when half of it is used. */
    SUPPLIED,
    /** The process waits for permits to expire or to be returned. */
    STARVED,
    /** The group did not answer. */
    CUT_OFF
  }

  /** An update that is being written, with the permits that it adds and returns. */
  private record Pending(Update update, long added, long returned, long sentNanos) {}

  private final long periodNanos;
  private final PermitReservation reservation;
  private final LimitDemand demand;
  private final RecentPermitUsage recent;

  /** Until this time, this process may be in a crash loop. */
  private final long provenNanos;

  private State state = State.IDLE;
  private Optional<Pending> pending = Optional.empty();

  /** The number of permits that this process announces as the limit. */
  private long named;

  /** The last name that was written; its number differs from {@link #named} until the next. */
  private Optional<Name> announced = Optional.empty();

  private long limit;

  /** Longer than usual if the group answers slowly, so that a reservation is renewed in time. */
  private long windowNanos;

  /** The reservation that the last round has planned. */
  private long planned;

  /** The duration of the last round that wrote, and the shorter of the last two. */
  private long lastRoundNanos;

  private long usualRoundNanos;

  private long writtenNanos;
  private Need published = new Need(0, false);
  private long publishedNanos;

  SharedLimitCore(long permits, long periodNanos, long nowNanos) {
    this.named = permits;
    this.limit = permits;
    this.periodNanos = periodNanos;
    this.reservation = new PermitReservation(nowNanos);
    this.demand = new LimitDemand(periodNanos, nowNanos);
    this.recent = new RecentPermitUsage(LimitKeys.withDrift(periodNanos).toNanos());
    this.provenNanos =
        nowNanos + (periodNanos < LONG_PERIOD_NANOS ? 0 : periodNanos / PROBATION_PART);
    this.windowNanos = periodNanos / WINDOWS_PER_PERIOD;
    this.writtenNanos = nowNanos;
    this.publishedNanos = nowNanos;
  }

  PermitReservation reservation() {
    return reservation;
  }

  LimitDemand demand() {
    return demand;
  }

  /** The limit in force, as far as this process knows. */
  long limit() {
    return limit;
  }

  Optional<Name> announced() {
    return announced;
  }

  /** Announces another number of permits, which the next update puts in force for all processes. */
  void name(long permits) {
    named = permits;
    limit = permits;
  }

  /** Decides on the stored state {@code use}; returns empty if that state needs no change. */
  Optional<Update> plan(LimitUsage use, Waiters waiters, long nowNanos) {
    Name name = adoptLimit(use);
    if (use.held() == 0) {
      // The reservation is new, or has outlasted its use by a period.
      reservation.clear();
    }
    demand.count(nowNanos, windowNanos);
    recent.expire(nowNanos);
    boolean idle = demand.isNone() && reservation.left() == reservation.size();
    long required = Math.max(demand.missing(), waiters.total());
    long need = demand.inNextWindow(windowNanos, waiters.total(), limit);
    long room = Math.max(0, limit - use.taken() - (reservation.size() - reservation.left()));
    long wish = Math.max(need, spare(use, room, idle, nowNanos));
    long target = Math.min(Math.min(wish, room), Math.max(required, share(use, room)));

    long returned = reservation.reduceTo(target);
    long remaining = reservation.left();
    long used = reservation.size() - remaining;
    long free = limit - use.taken() - reservation.size();
    long allowed = Math.min(free, fairRest(use, Math.max(demand.missing(), waiters.first())));
    long added = Math.max(0, Math.min(allowed, target - remaining));
    planned = remaining + added;

    boolean empty = planned == 0 && !idle && !use.othersWait();
    state = planned < required || empty ? State.STARVED : idle ? State.IDLE : State.SUPPLIED;
    boolean shortage = required > 0 && planned < need;
    Optional<Need> news =
        shortage || published.waiting() || !idle && isContended(use)
            ? news(need, shortage && waiters.total() > 0, nowNanos)
            : Optional.empty();
    long validNanos = validNanos();
    boolean changed =
        used + added + returned > 0
            || planned != use.held()
            || news.isPresent()
            || !use.ownNames().contains(name);
    boolean renewal =
        reservation.validNanos(nowNanos) < validNanos / 4 * 3
            || nowNanos - writtenNanos > MAX_INTERVAL_NANOS / 2;
    if (!changed && !renewal) {
      return Optional.empty();
    }
    if (reservation.validNanos(nowNanos) > validNanos) {
      // The shorter reservation may replace the present one without an answer.
      reservation.validUntil(nowNanos + validNanos);
    }
    Update update = new Update(limit, name, used, planned, validNanos, news);
    pending = Optional.of(new Pending(update, added, returned, nowNanos));
    return Optional.of(update);
  }

  /** Sets the limit in force, and returns the name of this process. */
  private Name adoptLimit(LimitUsage use) {
    Optional<Name> leading = use.leadingName();
    Optional<Name> own = announced.filter(name -> name.permits() == named);
    if (own.isEmpty()) {
      limit = named;
      return new Name(leading.map(Name::rank).orElse(0L) + 1, named);
    }
    Name name = own.get();
    limit = leading.filter(each -> Name.PRECEDENCE.compare(each, name) > 0).orElse(name).permits();
    return name;
  }

  /**
   * The permits to keep for calls that the demand does not predict: a part of the free ones, so
   * that some are left for any number of processes. They count as used if the process crashes, so a
   * process that has just started keeps few.
   */
  private long spare(LimitUsage use, long room, boolean idle, long nowNanos) {
    if (!use.needs().isEmpty()) {
      return idle || use.othersWait() ? 0 : 1;
    }
    boolean proven = nowNanos - provenNanos >= 0;
    long part = proven ? Math.min(limit / PART_OF_LIMIT, room / PART_OF_FREE) : 0;
    long oneCall = demand.largest() <= room / 2 ? demand.largest() : 0;
    return Math.max(1, Math.max(part, oneCall));
  }

  /**
   * The most permits to reserve in advance. Near the limit, the first process to ask would
   * otherwise take all unused permits, and the others would refuse their calls.
   */
  private static long share(LimitUsage use, long room) {
    return Math.max(1, Math.max(room / 2, (room + use.heldByOthers()) / use.processes()));
  }

  /** Returns whether several processes together ask for more than the limit. */
  private boolean isContended(LimitUsage use) {
    List<Long> needs = use.needs();
    double others = needs.stream().mapToDouble(Long::doubleValue).sum() / GROWTH;
    return !needs.isEmpty() && others + demand.inPeriod() >= limit;
  }

  /**
   * The permits that this process may add, so that each process with a shortage gets its need or an
   * equal part of the limit. A single call of {@code oneCall} permits may exceed such a part.
   */
  private long fairRest(LimitUsage use, long oneCall) {
    if (!use.othersWait() && !isContended(use)) {
      return limit;
    }
    List<Long> needs = use.needs();
    long equalPart = Math.max(1, limit / (needs.size() + 1));
    long others = needs.stream().mapToLong(need -> Math.min(need, equalPart)).sum();
    long part = Math.max(equalPart, limit - others);
    return oneCall > part ? limit : part - recent.total() - reservation.size();
  }

  /** The need to publish, if it differs much from the published one or that one expires soon. */
  private Optional<Need> news(long need, boolean waiting, long nowNanos) {
    double grown = demand.inPeriod() * (waiting ? GROWTH_IF_WAITING : GROWTH);
    long permits = Math.max(Math.max(1, need), (long) Math.min(2.0 * limit, grown));
    boolean isNews =
        waiting != published.waiting()
            || permits > 2.0 * published.permits()
            || nowNanos - publishedNanos > periodNanos / 2;
    return isNews ? Optional.of(new Need(permits, waiting)) : Optional.empty();
  }

  private long validNanos() {
    return Math.max(windowNanos, state == State.IDLE ? IDLE_VALID_NANOS : BUSY_VALID_NANOS);
  }

  /** Returns whether rounds take so long that other processes usually write meanwhile. */
  boolean isFar() {
    return ROUNDS_PER_WINDOW * usualRoundNanos > periodNanos / WINDOWS_PER_PERIOD;
  }

  /** Reduces the pending claim to the permits that are free in a state that contains it. */
  void confirm(Optional<LimitUsage> after) {
    Pending claim = pending.orElseThrow();
    long kept = claim.update().held() - claim.added();
    long free = after.map(use -> limit - use.taken() - kept).orElse(0L);
    long added = Math.max(0, Math.min(claim.added(), free));
    planned = kept + added;
    pending = Optional.of(new Pending(claim.update(), added, claim.returned(), claim.sentNanos()));
  }

  /** Ends a round that took {@code tookNanos}. */
  void ended(Outcome outcome, long tookNanos) {
    if (pending.isPresent() && (outcome == Outcome.DONE || outcome == Outcome.CONFLICT)) {
      usualRoundNanos = Math.min(lastRoundNanos, tookNanos);
      lastRoundNanos = tookNanos;
    }
    pending.ifPresent(write -> settle(write, outcome));
    pending = Optional.empty();
    long slowNanos = Math.max(ROUNDS_PER_WINDOW * tookNanos, windowNanos / 10 * 9);
    windowNanos = Math.max(periodNanos / WINDOWS_PER_PERIOD, Math.min(periodNanos, slowNanos));
    // A single stall does not extend the window beyond the period, but distance does.
    windowNanos =
        Math.max(windowNanos, Math.min(IDLE_VALID_NANOS, ROUNDS_PER_WINDOW * usualRoundNanos));
    if (outcome == Outcome.REFUSED || outcome == Outcome.UNKNOWN) {
      state = State.CUT_OFF;
    }
    long level = state == State.IDLE ? planned - 1 : planned / 2;
    reservation.refillAt(planned == 0 ? PermitReservation.NEVER : level);
  }

  private void settle(Pending write, Outcome outcome) {
    Update update = write.update();
    if (outcome == Outcome.DONE) {
      announced = Optional.of(update.name());
      writtenNanos = write.sentNanos();
      recent.add(update.used(), writtenNanos);
      reservation.reported(update.used());
      reservation.validUntil(writtenNanos + update.validNanos());
      reservation.add(write.added());
      if (update.need().isPresent()) {
        published = update.need().get();
        publishedNanos = writtenNanos;
      }
      return;
    }
    demand.countAgain();
    // After an unknown outcome, both the old and the new stored reservation cover the remaining
    // permits. The used ones are reported again, and may then count twice.
    if (outcome != Outcome.UNKNOWN) {
      reservation.add(write.returned());
    }
  }

  boolean isStarved() {
    return state == State.STARVED;
  }

  /** The least time from the start of one round to that of the next. */
  long pauseNanos() {
    return state == State.STARVED || state == State.CUT_OFF
        ? Math.max(MIN_PAUSE_NANOS, Math.min(MAX_PAUSE_NANOS, periodNanos / POLLS_PER_PERIOD))
        : MIN_PAUSE_NANOS;
  }

  /** The longest time from the start of one round to that of the next. */
  long intervalNanos() {
    return switch (state) {
      case IDLE -> Math.min(MAX_INTERVAL_NANOS, validNanos() / 2);
      case SUPPLIED -> Math.min(MAX_INTERVAL_NANOS, windowNanos / 2);
      case STARVED -> pauseNanos();
      case CUT_OFF -> MAX_PAUSE_NANOS;
    };
  }
}
