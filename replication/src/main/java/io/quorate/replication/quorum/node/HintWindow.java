package io.quorate.replication.quorum.node;

import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.flow.RoundTripEstimator;
import io.quorate.replication.Tag;
import io.quorate.replication.calls.DiskCredit;
import io.quorate.replication.local.store.Key;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The hints that one replica has not answered. Not thread-safe.
 *
 * <p>A piece of hints takes room in the window until its receipt. Each hint takes {@link
 * DiskCredit} until its answer or its time-out. Its record stays after a time-out, so that a late
 * acknowledgement counts. There is at most one record for each key, without the value.
 */
final class HintWindow {
  private static final long MIN_TIMEOUT_NANOS = 1_000_000_000;

  private final Supplier<CongestionWindow> windows;
  private final LongSupplier operations;
  private final Map<Key, Delivery> byKey = new LinkedHashMap<>();
  private final Map<Long, Delivery> byOperation = new LinkedHashMap<>();

  /** The deliveries that await their acknowledgement, oldest first. */
  private final Set<Delivery> flying = new LinkedHashSet<>();

  /** The pieces on the link, by the operation number of their receipt. */
  private final Map<Long, CongestionWindow.Piece> pieces = new LinkedHashMap<>();

  private CongestionWindow window;
  private DiskCredit credit;
  private RoundTripEstimator roundTrip = new RoundTripEstimator(MIN_TIMEOUT_NANOS);

  /** One version of a key. All its copies have the same operation number. */
  static final class Delivery {
    final Key key;
    final Tag tag;
    private final long operation;
    private final int bytes;

    /** The time of the last copy. */
    private long sentNanos;

    /** The number of copies that have no answer. */
    private int copies;

    private Delivery(long operation, Key key, Tag tag, int bytes) {
      this.operation = operation;
      this.bytes = bytes;
      this.key = key;
      this.tag = tag;
    }
  }

  /** Creates an empty window that takes unused operation numbers from {@code operations}. */
  HintWindow(Supplier<CongestionWindow> windows, LongSupplier operations) {
    this.windows = windows;
    this.window = windows.get();
    this.credit = new DiskCredit(window);
    this.operations = operations;
  }

  boolean hasRoom(boolean crowded) {
    return credit.hasRoom() && window.hasRoom(crowded);
  }

  /** Returns whether no piece is on the link. */
  boolean isIdle() {
    return pieces.isEmpty();
  }

  int pieceBytes() {
    return credit.pieceBytes();
  }

  boolean isInFlight(Key key) {
    return flying.contains(byKey.get(key));
  }

  /** Records a hint that is not in flight and is sent now; returns its operation number. */
  long sent(Key key, Tag tag, int bytes, long nowNanos) {
    Delivery delivery = byKey.get(key);
    if (delivery == null || !delivery.tag.equals(tag)) {
      remove(key);
      delivery = new Delivery(operations.getAsLong(), key, tag, bytes);
      byKey.put(key, delivery);
      byOperation.put(delivery.operation, delivery);
    }
    delivery.copies++;
    delivery.sentNanos = nowNanos;
    flying.add(delivery);
    credit.sent(delivery.bytes);
    return delivery.operation;
  }

  /** Records a piece that enters the link now; returns the operation number of its receipt. */
  long pieceSent(int bytes, long nowNanos) {
    long operation = operations.getAsLong();
    pieces.put(operation, window.sent(bytes, nowNanos));
    return operation;
  }

  /** Records a receipt; returns false if no piece awaits one with this number. */
  boolean received(long operation, long nowNanos) {
    CongestionWindow.Piece piece = pieces.remove(operation);
    if (piece != null) {
      window.answered(piece, nowNanos);
    }
    return piece != null;
  }

  /** Records an acknowledgement; empty if the hint was acknowledged or replaced before. */
  Optional<Delivery> acknowledged(long operation, long nowNanos) {
    Delivery delivery = byOperation.get(operation);
    if (delivery == null) {
      return Optional.empty();
    }
    // The answer to a resent hint may belong to any copy, so it measures no round trip.
    if (delivery.copies == 1) {
      roundTrip.answered(nowNanos - delivery.sentNanos);
    }
    if (flying.remove(delivery)) {
      credit.stored(delivery.bytes);
    }
    remove(delivery.key);
    return Optional.of(delivery);
  }

  /**
   * Records a refusal; returns false if no hint has this number. An earlier copy of the hint may
   * still be acknowledged.
   */
  boolean refused(long operation) {
    Delivery delivery = byOperation.get(operation);
    if (delivery != null) {
      delivery.copies--;
      release(delivery);
    }
    return delivery != null;
  }

  /** Drops the record of a hint. */
  void remove(Key key) {
    Delivery delivery = byKey.remove(key);
    if (delivery != null) {
      byOperation.remove(delivery.operation);
      release(delivery);
    }
  }

  private void release(Delivery delivery) {
    if (flying.remove(delivery)) {
      credit.lost(delivery.bytes);
    }
  }

  /** Empties the window and doubles the time-out if the oldest hint is overdue. */
  void expire(long nowNanos) {
    long timeoutNanos = roundTrip.timeoutNanos();
    losePieces(piece -> nowNanos - piece.sentNanos() > timeoutNanos);
    if (!flying.isEmpty() && nowNanos - flying.iterator().next().sentNanos > timeoutNanos) {
      roundTrip.timedOut();
      releaseAll();
    }
  }

  /** Empties the window and ends the back-off: the replica may be about to open its store. */
  void reconnected() {
    roundTrip = new RoundTripEstimator(MIN_TIMEOUT_NANOS);
    releaseAll();
    // Losses while the replica was down say nothing about the link.
    window = windows.get();
    credit = new DiskCredit(window);
  }

  /** Empties the window, so that its hints may be sent again. */
  void releaseAll() {
    losePieces(piece -> true);
    List.copyOf(flying).forEach(this::release);
  }

  private void losePieces(Predicate<CongestionWindow.Piece> isLost) {
    pieces.values().stream().filter(isLost).forEach(window::lost);
    pieces.values().removeIf(isLost);
  }
}
