package io.quorate.core.flow;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.callback.Scope;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/**
 * Limits the bytes that the background transfers of a node have in flight together, so that their
 * queue holds back neither calls nor heartbeats. On a narrow link, the transfers take turns with
 * one piece each. On a wide link, the limit is four times their use. Thread-safe.
 *
 * <pre>{@code
 * while (source.hasMore() && lane.admits()) {
 *   lane.sent(++number, source.next(lane.pieceBytes()).length);
 *   // later: lane.answered(number, bytes) or lane.lost(number)
 * }
 * }</pre>
 */
public final class TransferBudget {
  /**
   * A call crosses up to four queues, which together must stay below the delay at which a {@link
   * LinkBudget} shrinks. Transfers then give way first.
   */
  private static final long QUEUE_NANOS = 20_000_000;

  /** The queue of a lane that outranks calls: longer than that of a full {@link LinkBudget}. */
  private static final long OUTRANKING_NANOS = 150_000_000;

  private static final long FAR_NANOS = AdaptiveByteLimit.QUEUE_NANOS;
  private static final int LARGE_BYTES = 64 << 10;

  /** Values cannot be divided. This many large ones may queue for longer, to fill a long link. */
  private static final int FEW_PIECES = 3;

  /** The longest queue of so few pieces, besides half of the round trip. */
  private static final long MAX_QUEUE_NANOS = 100_000_000;

  private static final int MIN_BYTES = 16 << 10;
  private static final int PIECES = 4;
  private static final int MAX_GROWTH = 4;

  /** The link counts as idle with so few bytes in flight. */
  private static final int IDLE_BYTES = 2 << 10;

  /** The best answer of two periods sets the limit, so a pause or a lost packet does not count. */
  private static final long PERIOD_NANOS = 1_000_000_000;

  /**
   * The time for reading an admitted piece, and the interval at which a waiting lane asks again.
   */
  private static final long POLL_NANOS = 50_000_000;

  private final LongSupplier clock;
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

  private record Piece(int bytes, long sentNanos, long carriedBefore) {}

  private TransferBudget(LongSupplier clock) {
    this.clock = clock;
    this.periodNanos = clock.getAsLong();
  }

  /** The budget of the node. */
  public static TransferBudget of(Environment environment) {
    return environment.shared(
        TransferBudget.class, () -> new TransferBudget(environment.clock()::monotonicNanos));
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
    distance(peer).atMost(roundTripNanos, clock.getAsLong());
  }

  private BaseRttEstimator distance(NodeId peer) {
    return distances.computeIfAbsent(peer, unknown -> new BaseRttEstimator(clock.getAsLong()));
  }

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

  /** The factor for the bytes in flight, of which one large piece was {@code part}. */
  private static double factor(double part, long distanceNanos, long tookNanos, long resendNanos) {
    double delayNanos = Math.max(1, tookNanos - distanceNanos);
    double fewNanos =
        Math.min(FEW_PIECES * part * delayNanos, MAX_QUEUE_NANOS + distanceNanos / 2.0);
    // Calls tolerate a longer queue on very long paths, see AdaptiveByteLimit.queueNanos.
    double farNanos = Math.max(0, distanceNanos - FAR_NANOS) * 0.75;
    double queueNanos = Math.max(QUEUE_NANOS + Math.max(farNanos, resendNanos / 2.0), fewNanos);
    // Most bytes of a long path travel, so a queue that is too long removes only a part of them.
    double wayNanos = delayNanos > queueNanos ? distanceNanos / 2.0 : 0;
    return (queueNanos + wayNanos) / (delayNanos + wayNanos);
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

    /** The pieces in flight by their numbers, oldest first. */
    private final Map<Long, Piece> pieces = new LinkedHashMap<>();

    private long flyingBytes;

    /** The estimate for the next piece. */
    private int nextBytes = MIN_BYTES;

    /** The time of the last answer, or of the first piece after an idle period. */
    private long progressNanos;

    /** True from an admission at {@link #askedNanos} until its piece is sent. */
    private boolean admitted;

    private boolean outranksCalls;
    private long resendNanos;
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
        refused = isStalled(nowNanos) || (first != null && first != this) || !fits(this, nowNanos);
        admitted = !refused;
        if (refused && !isStalled(nowNanos)) {
          line.add(this);
        } else {
          line.remove(this);
          active.add(this);
          wakeNext(nowNanos);
        }
        if (refused && !polling) {
          polling = true;
          scope.later(POLL_NANOS, this::poll);
        }
        return admitted;
      }
    }

    @Override
    public int pieceBytes() {
      synchronized (TransferBudget.this) {
        return (int) Math.min(Integer.MAX_VALUE, limitBytes(clock.getAsLong()) / PIECES);
      }
    }

    @Override
    public void sent(long number, int bytes) {
      synchronized (TransferBudget.this) {
        long nowNanos = clock.getAsLong();
        progressNanos = pieces.isEmpty() ? nowNanos : progressNanos;
        pieces.put(number, new Piece(bytes, nowNanos, carriedBytes));
        flyingBytes += bytes;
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
        long meanwhileBytes = carriedBytes - piece.carriedBefore;
        long tookNanos = nowNanos - piece.sentNanos;
        boolean wasAlone = meanwhileBytes - bytes < MIN_BYTES;
        long distanceNanos = distance(peer).answered(meanwhileBytes, wasAlone, tookNanos, nowNanos);
        double largePart = bytes < LARGE_BYTES ? 0 : (double) bytes / meanwhileBytes;
        double factor =
            outranksCalls
                ? (OUTRANKING_NANOS + distanceNanos / 2.0) / Math.max(1, tookNanos - distanceNanos)
                : factor(largePart, distanceNanos, tookNanos, resendNanos);
        bestBytes = Math.max(bestBytes, (long) (meanwhileBytes * Math.min(MAX_GROWTH, factor)));
        active.add(this);
        end(number);
      }
    }

    @Override
    public void retransmissions(long nanos) {
      resendNanos = nanos;
    }

    @Override
    public void outrankCalls() {
      outranksCalls = true;
    }

    @Override
    public void lost(long number) {
      synchronized (TransferBudget.this) {
        distances.remove(peer);
        end(number);
      }
    }

    private void end(long number) {
      flyingBytes -= pieces.remove(number).bytes;
      wakeNext(clock.getAsLong());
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
