package io.quorate.core.flow;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/**
 * Limits the bytes that the background transfers of a node have in flight together, so that their
 * queue holds back neither calls nor heartbeats. On a narrow link, the transfers take turns with
 * one piece each. On a wide link, the limit is four times their use. Each transfer that gives way
 * to calls also has a {@link LaneLimit}. Thread-safe.
 *
 * <pre>{@code
 * while (source.hasMore() && lane.admits()) {
 *   lane.sent(++number, source.next(lane.pieceBytes()).length);
 *   // later: lane.answered(number, bytes) or lane.lost(number)
 * }
 * }</pre>
 *
 * <p>A transfer accelerates for a few seconds, and resumes after a short outage.
 */
public final class TransferBudget {
  private static final int MIN_BYTES = LaneLimit.MIN_BYTES;

  /** Transfers allow a shorter queue than calls, and must recognize shorter retransmissions. */
  private static final long MIN_RESEND_NANOS = 80_000_000;

  /** The link counts as idle with so few bytes in flight. */
  private static final int IDLE_BYTES = 2 << 10;

  /** The best answer of two periods sets the limit, so a pause or a lost packet does not count. */
  private static final long PERIOD_NANOS = 1_000_000_000;

  /**
   * The time for reading an admitted piece, and the interval at which a waiting lane asks again.
   */
  private static final long POLL_NANOS = 50_000_000;

  /** A paced lane asks again when its next piece is due, but not sooner than this. */
  private static final long MIN_POLL_NANOS = 5_000_000;

  private final LongSupplier clock;
  private final RoundTripHistory history;
  private final Map<NodeId, BaseRttEstimator> distances = new TreeMap<>();

  /** The lanes that may have bytes which count against the limit. */
  private final Set<Lane> active = new LinkedHashSet<>();

  /** The lanes that wait for room, in the order of their turns. */
  private final Set<Lane> line = new LinkedHashSet<>();

  /** The bytes of all answered pieces. */
  private long carriedBytes;

  private long periodNanos;
  private long bestBytes;
  private long formerBestBytes;

  private record Piece(int bytes, long sentNanos, long carriedBefore, long ownCarriedBefore) {}

  private TransferBudget(LongSupplier clock, RoundTripHistory history) {
    this.clock = clock;
    this.history = history;
    this.periodNanos = clock.getAsLong();
  }

  /** The budget of the node. */
  public static TransferBudget of(Environment environment) {
    RoundTripHistory history = RoundTripHistory.of(environment);
    return environment.shared(
        TransferBudget.class,
        () -> new TransferBudget(environment.clock()::monotonicNanos, history));
  }

  /**
   * Creates the lane of one transfer from or to {@code peer}. A lane needs no closing.
   *
   * @param resume runs in {@code scope} when a lane that was not admitted should ask again
   */
  public Lane lane(NodeId peer, Scope scope, Runnable resume) {
    return new Lane(peer, scope, resume);
  }

  /** Records the round trip of a small message, since large pieces hide the distance. */
  public synchronized void measured(NodeId peer, long roundTripNanos) {
    // Only a new estimate uses the history, so that a running transfer can accept a longer path.
    long nanos = distances.containsKey(peer) ? roundTripNanos : history.add(peer, roundTripNanos);
    measuredWithoutHistory(peer, nanos);
  }

  /** As {@link #measured}, for a transfer without a small message of its own. */
  public synchronized void recallDistance(NodeId peer) {
    if (!distances.containsKey(peer)) {
      history.shortest(peer).ifPresent(nanos -> measuredWithoutHistory(peer, nanos));
    }
  }

  /** As {@link #measured}, for a transfer that must not give way to a standing queue. */
  public synchronized void measuredWithoutHistory(NodeId peer, long roundTripNanos) {
    distance(peer).atMost(roundTripNanos, clock.getAsLong());
  }

  private BaseRttEstimator distance(NodeId peer) {
    return distances.computeIfAbsent(peer, unknown -> new BaseRttEstimator(clock.getAsLong()));
  }

  /** Returns the node's limit, which starts again at its minimum after three idle periods. */
  private long limitBytes(long nowNanos) {
    long ageNanos = nowNanos - periodNanos;
    if (ageNanos > PERIOD_NANOS) {
      formerBestBytes = ageNanos > 3 * PERIOD_NANOS ? 0 : bestBytes;
      bestBytes = 0;
      periodNanos = nowNanos;
      distances.values().removeIf(distance -> distance.isOutdated(nowNanos));
    }
    return Math.max(MIN_BYTES, Math.max(bestBytes, formerBestBytes));
  }

  private boolean fits(Lane next, long nowNanos) {
    active.removeIf(lane -> lane.countedBytes(nowNanos) == 0);
    long bytes = 0;
    for (Lane lane : active) {
      bytes += lane.countedBytes(nowNanos);
    }
    return bytes <= IDLE_BYTES || bytes + next.nextBytes <= limitBytes(nowNanos);
  }

  /** The lane whose turn is next, or null. Lanes that no longer ask lose their place. */
  private Lane first(long nowNanos) {
    line.removeIf(lane -> nowNanos - lane.askedNanos > 2 * POLL_NANOS);
    return line.isEmpty() ? null : line.iterator().next();
  }

  private void wakeNext(long nowNanos) {
    Lane first = first(nowNanos);
    if (first != null && fits(first, nowNanos)) {
      first.scope.execute(first::resume);
    }
  }

  /** The part of one transfer. Call it on the loop of its scope. */
  public final class Lane implements TransferLane {
    private final NodeId peer;
    private final Scope scope;
    private final Runnable resume;
    private final RetransmissionDetector losses =
        new RetransmissionDetector(MIN_RESEND_NANOS, clock.getAsLong());

    /** The pieces in flight by their numbers, oldest first. */
    private final Map<Long, Piece> pieces = new LinkedHashMap<>();

    /** Null until the transfer begins. */
    private LaneLimit ownLimit;

    private long flyingBytes;
    private long ownCarriedBytes;

    /** The estimate for the next piece. */
    private int nextBytes = MIN_BYTES;

    /** The time of the last answer, or of the first piece after an idle period. */
    private long progressNanos;

    /** True from an admission at {@link #askedNanos} until its piece is sent. */
    private boolean admitted;

    private boolean outranksCalls;
    private boolean isPaced = true;
    private long askedNanos;
    private boolean refused;
    private boolean polling;

    private Lane(NodeId peer, Scope scope, Runnable resume) {
      this.peer = peer;
      this.scope = scope;
      this.resume = resume;
    }

    @Override
    public boolean admits() {
      return admits(nextBytes);
    }

    @Override
    public boolean admits(int bytes) {
      synchronized (TransferBudget.this) {
        nextBytes = bytes;
        long nowNanos = clock.getAsLong();
        if (isReserved(nowNanos)) {
          return true;
        }
        admitted = false;
        askedNanos = nowNanos;
        Lane first = first(nowNanos);
        boolean isBlocked = isStalled(nowNanos) || givesWay(nowNanos);
        refused = isBlocked || (first != null && first != this) || !fits(this, nowNanos);
        admitted = !refused;
        if (refused && !isBlocked) {
          line.add(this);
        } else {
          line.remove(this);
          active.add(this);
          wakeNext(nowNanos);
        }
        if (refused && !polling) {
          polling = true;
          scope.later(pollNanos(nowNanos), this::poll);
        }
        return admitted;
      }
    }

    @Override
    public int pieceBytes() {
      synchronized (TransferBudget.this) {
        long bytes = limitBytes(clock.getAsLong()) / LaneLimit.MIN_PIECES;
        bytes = outranksCalls ? bytes : Math.min(bytes, ownLimit().pieceBytes());
        return (int) Math.min(Integer.MAX_VALUE, bytes);
      }
    }

    @Override
    public void sent(long number, int bytes) {
      synchronized (TransferBudget.this) {
        long nowNanos = clock.getAsLong();
        progressNanos = pieces.isEmpty() ? nowNanos : progressNanos;
        pieces.put(number, new Piece(bytes, nowNanos, carriedBytes, ownCarriedBytes));
        flyingBytes += bytes;
        if (isPaced) {
          ownLimit().sent(bytes, nowNanos);
        }
        nextBytes = bytes;
        admitted = false;
        active.add(this);
        wakeNext(nowNanos);
      }
    }

    @Override
    public void answered(long number, int bytes) {
      synchronized (TransferBudget.this) {
        long nowNanos = clock.getAsLong();
        Piece piece = pieces.get(number);
        progressNanos = nowNanos;
        carriedBytes += bytes;
        ownCarriedBytes += bytes;
        long meanwhileBytes = carriedBytes - piece.carriedBefore;
        long tookNanos = nowNanos - piece.sentNanos;
        boolean wasAlone = meanwhileBytes - bytes < MIN_BYTES;
        long distanceNanos = distance(peer).answered(meanwhileBytes, wasAlone, tookNanos, nowNanos);
        long resendNanos = losses.answered(bytes, distanceNanos, tookNanos, nowNanos);
        long ownBytes = ownCarriedBytes - piece.ownCarriedBefore;
        long pacingNanos =
            ownLimit().pacingNanos(bytes, Math.max(ownBytes, flyingBytes), distanceNanos);
        TransferSample sample =
            new TransferSample(bytes, tookNanos, distanceNanos, resendNanos, pacingNanos);
        if (outranksCalls) {
          bestBytes = Math.max(bestBytes, sample.outrankingLimitBytes(meanwhileBytes));
        } else {
          bestBytes = Math.max(bestBytes, sample.limitBytes(meanwhileBytes, false));
          ownLimit().answered(sample, ownBytes, flyingBytes - piece.bytes, nowNanos);
        }
        active.add(this);
        end(number);
      }
    }

    @Override
    public void outrankCalls() {
      outranksCalls = true;
    }

    /** Turns pacing off, for a sender that adds pieces only when answers arrive. */
    public void disablePacing() {
      isPaced = false;
    }

    @Override
    public void lost(long number) {
      synchronized (TransferBudget.this) {
        // After a time-out, a new estimate would take the queue that has caused it for distance.
        if (clock.getAsLong() - pieces.get(number).sentNanos < PERIOD_NANOS) {
          distances.remove(peer);
          history.remove(peer);
        }
        end(number);
      }
    }

    private void end(long number) {
      flyingBytes -= pieces.remove(number).bytes;
      wakeNext(clock.getAsLong());
      if (refused && !outranksCalls && !line.contains(this)) {
        scope.execute(this::resume);
      }
    }

    private LaneLimit ownLimit() {
      if (ownLimit == null) {
        long nowNanos = clock.getAsLong();
        ownLimit = new LaneLimit(limitBytes(nowNanos), nowNanos);
      }
      return ownLimit;
    }

    private boolean givesWay(long nowNanos) {
      return !outranksCalls && !ownLimit().hasRoom(flyingBytes, nowNanos);
    }

    private boolean isReserved(long nowNanos) {
      return admitted && nowNanos - askedNanos < POLL_NANOS;
    }

    /** A peer that does not answer blocks only its own lane. */
    private boolean isStalled(long nowNanos) {
      return !pieces.isEmpty() && nowNanos - progressNanos > PERIOD_NANOS;
    }

    private long countedBytes(long nowNanos) {
      return (isStalled(nowNanos) ? 0 : flyingBytes) + (isReserved(nowNanos) ? nextBytes : 0);
    }

    private long pollNanos(long nowNanos) {
      long waitNanos = ownLimit().waitNanos(nowNanos);
      return waitNanos > 0 ? Math.min(POLL_NANOS, Math.max(MIN_POLL_NANOS, waitNanos)) : POLL_NANOS;
    }

    private void poll() {
      polling = false;
      resume();
    }

    private void resume() {
      if (!refused) {
        return;
      }
      refused = false;
      resume.run();
      synchronized (TransferBudget.this) {
        if (!refused && line.remove(this)) {
          wakeNext(clock.getAsLong());
        }
      }
    }
  }
}
