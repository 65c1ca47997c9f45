package io.quorate.replication.quorum.node;

import io.quorate.core.flow.RoundTrip;
import io.quorate.core.flow.Window;
import io.quorate.replication.Tag;
import io.quorate.replication.local.Key;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The hints that one replica has not answered. A hint takes room in the window until its answer or
 * its time-out. Its record stays after a time-out, so that a late acknowledgement counts. There is
 * at most one record for each key, without the value. Not thread-safe.
 */
final class HintWindow {
  private static final long MIN_TIMEOUT_NANOS = 1_000_000_000;

  private final Supplier<Window> windows;
  private final LongSupplier operations;
  private final Map<Key, Delivery> byKey = new LinkedHashMap<>();
  private final Map<Long, Delivery> byOperation = new LinkedHashMap<>();

  /** The deliveries that take room in the window, oldest first. */
  private final Set<Delivery> flying = new LinkedHashSet<>();

  private Window window;
  private RoundTrip roundTrip = new RoundTrip(MIN_TIMEOUT_NANOS);

  /** One version of a key. All its copies have the same operation number. */
  static final class Delivery {
    final Key key;
    final Tag tag;
    private final long operation;

    /** The last copy. */
    private Window.Piece piece;

    /** The number of copies that have no answer. */
    private int copies;

    private Delivery(long operation, Key key, Tag tag) {
      this.operation = operation;
      this.key = key;
      this.tag = tag;
    }
  }

  /** Creates an empty window that takes unused operation numbers from {@code operations}. */
  HintWindow(Supplier<Window> windows, LongSupplier operations) {
    this.windows = windows;
    this.window = windows.get();
    this.operations = operations;
  }

  boolean hasRoom(boolean crowded) {
    return window.hasRoom(crowded);
  }

  int pieceBytes() {
    return window.pieceBytes();
  }

  boolean isInFlight(Key key) {
    return flying.contains(byKey.get(key));
  }

  /** Records a hint that is not in flight and is sent now; returns its operation number. */
  long sent(Key key, Tag tag, int bytes, long nowNanos) {
    Delivery delivery = byKey.get(key);
    if (delivery == null || !delivery.tag.equals(tag)) {
      remove(key);
      delivery = new Delivery(operations.getAsLong(), key, tag);
      byKey.put(key, delivery);
      byOperation.put(delivery.operation, delivery);
    }
    delivery.copies++;
    delivery.piece = window.sent(bytes, nowNanos);
    flying.add(delivery);
    return delivery.operation;
  }

  /** Records an acknowledgement; empty if the hint was acknowledged or replaced before. */
  Optional<Delivery> acknowledged(long operation, long nowNanos) {
    Delivery delivery = byOperation.get(operation);
    if (delivery == null) {
      return Optional.empty();
    }
    // The answer to a resent hint may belong to any copy, so it measures no round trip.
    if (delivery.copies == 1) {
      roundTrip.answered(nowNanos - delivery.piece.sentNanos());
      if (flying.remove(delivery)) {
        window.answered(delivery.piece, nowNanos);
      }
    }
    remove(delivery.key);
    return Optional.of(delivery);
  }

  /** Records a refusal. An earlier copy of the hint may still be acknowledged. */
  void refused(long operation) {
    Delivery delivery = byOperation.get(operation);
    if (delivery != null) {
      delivery.copies--;
      release(delivery);
    }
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
      window.lost(delivery.piece);
    }
  }

  /** Empties the window and doubles the time-out if the oldest hint is overdue. */
  void expire(long nowNanos) {
    if (!flying.isEmpty()
        && nowNanos - flying.iterator().next().piece.sentNanos() > roundTrip.timeoutNanos()) {
      roundTrip.timedOut();
      releaseAll();
    }
  }

  /** Empties the window and ends the back-off: the replica may be about to open its store. */
  void reconnected() {
    roundTrip = new RoundTrip(MIN_TIMEOUT_NANOS);
    releaseAll();
    // Losses while the replica was down say nothing about the link.
    window = windows.get();
  }

  /** Empties the window, so that its hints may be sent again. */
  void releaseAll() {
    flying.forEach(delivery -> window.lost(delivery.piece));
    flying.clear();
  }
}
