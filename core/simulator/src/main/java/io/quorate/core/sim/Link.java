package io.quorate.core.sim;

import io.quorate.core.transport.rpc.EndpointCarrier;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.Set;

/** The way from one machine to another, in one direction. */
final class Link {
  private static final double SLOW = 0.001;
  private static final int SLOW_FACTOR = 100;
  private static final long MAX_SLOW_NANOS = 500_000_000;
  private static final long RETRANSMIT_NANOS = 200_000_000;
  private static final int MAX_RETRANSMITS = 15;
  private static final long BITS_PER_SECOND = 1_000_000_000;

  /** A frame up to this size is one packet. */
  private static final int PACKET_BYTES = 1_500;

  final SimNode<?> from;
  final SimNode<?> to;
  private final SeededRandom chance;
  private NetworkOptions options;
  private long minNanos;
  private long extraNanos;
  private boolean cut;
  private long cloggedUntilNanos;
  private long blockedSinceNanos;
  private final SharedBandwidth own = new SharedBandwidth(BITS_PER_SECOND);
  private SimZoneTopology.Route route;

  /** Null unless the sender paces its connections. */
  private ConnectionPacer pacer;

  /** The time at which the last frame of a connection has passed all capacities. */
  private long passedNanos;

  private long sentBytes;

  /** The periods in which the receiver has had a part of a frame for long, the earliest first. */
  private final Deque<Period> slowFrames = new ArrayDeque<>();

  private record Period(long fromNanos, long untilNanos) {}

  /** The connections that use this link, the oldest first. */
  final Set<Connection> connections = new LinkedHashSet<>();

  Link(SimNode<?> from, SimNode<?> to, SeededRandom chance, NetworkOptions options) {
    this.from = from;
    this.to = to;
    this.chance = chance;
    options(options);
  }

  void options(NetworkOptions options) {
    this.options = options;
    this.minNanos = options.minLatency().toNanos();
    this.extraNanos = options.meanExtraLatency().toNanos();
  }

  NetworkOptions options() {
    return options;
  }

  void route(SimZoneTopology.Route route) {
    this.route = route;
  }

  void limit(long bitsPerSecond) {
    own.limit(bitsPerSecond);
  }

  void pace() {
    pacer = pacer == null ? new ConnectionPacer() : pacer;
  }

  long sentBytes() {
    return sentBytes;
  }

  /** The bytes that the way between two zones holds. They no longer wait at their sender. */
  long travellingBytes() {
    long bytes = own.bytesIn(route.distanceNanos());
    for (SharedBandwidth capacity : route.shared()) {
      bytes = Math.min(bytes, capacity.bytesIn(route.distanceNanos()));
    }
    return bytes;
  }

  boolean isCut() {
    return cut;
  }

  void cut(boolean cut, long nowNanos) {
    if (cut && !isBlocked(nowNanos)) {
      blockedSinceNanos = nowNanos;
    }
    this.cut = cut;
  }

  void clogUntil(long untilNanos, long nowNanos) {
    if (!isBlocked(nowNanos)) {
      blockedSinceNanos = nowNanos;
    }
    cloggedUntilNanos = Math.max(cloggedUntilNanos, untilNanos);
  }

  void unclog() {
    cloggedUntilNanos = 0;
  }

  boolean isBlocked(long nowNanos) {
    return cut || nowNanos < cloggedUntilNanos;
  }

  /** Since when it has been blocked without a break; only of use if it is. */
  long blockedSinceNanos() {
    return blockedSinceNanos;
  }

  /** When a segment of a connection that leaves now arrives, sent again until it does. */
  long streamArrivalNanos(long nowNanos, int bytes) {
    long slowNanos = Math.max(nowNanos, passedNanos) + EndpointCarrier.SLOW_FRAME_NANOS;
    passedNanos = transferNanos(nowNanos, bytes, passedNanos);
    if (pacer != null) {
      long roundTripNanos = 2 * (route.distanceNanos() + minNanos);
      passedNanos = Math.max(passedNanos, pacer.leave(nowNanos, bytes, roundTripNanos));
    }
    if (passedNanos > slowNanos) {
      dropArrivedFrames(nowNanos);
      long distanceNanos = route.distanceNanos() + minNanos;
      slowFrames.add(new Period(slowNanos + distanceNanos, passedNanos + distanceNanos));
    }
    long nanos = passedNanos + latencyNanos();
    for (int i = 0; i < MAX_RETRANSMITS && loses(); i++) {
      nanos += RETRANSMIT_NANOS;
    }
    return nanos;
  }

  /** A frame that waits for other connections counts too, since real packets take turns. */
  boolean carriesSlowFrame(long nowNanos) {
    dropArrivedFrames(nowNanos);
    return !slowFrames.isEmpty() && slowFrames.peek().fromNanos <= nowNanos && !isBlocked(nowNanos);
  }

  private void dropArrivedFrames(long nowNanos) {
    while (!slowFrames.isEmpty() && slowFrames.peek().untilNanos < nowNanos) {
      slowFrames.remove();
    }
  }

  long datagramArrivalNanos(long nowNanos, int bytes) {
    return transferNanos(nowNanos, bytes, nowNanos) + latencyNanos();
  }

  boolean loses() {
    return chance.chance(options.loss());
  }

  boolean duplicates() {
    return chance.chance(options.duplication());
  }

  boolean corrupts() {
    return chance.chance(options.corruption());
  }

  long latencyNanos() {
    long nanos = minNanos + chance.exponential(extraNanos);
    if (chance.chance(SLOW)) {
      nanos = Math.max(nanos, Math.min(nanos * SLOW_FACTOR, MAX_SLOW_NANOS));
    }
    return route.distanceNanos() + nanos;
  }

  /** The time after the end of a blockage at which the sender tries again. */
  long retransmitNanos() {
    return route.distanceNanos() + minNanos + chance.nextLong(RETRANSMIT_NANOS);
  }

  /**
   * Single packets overtake the queues of other connections, as with fair queueing in routers.
   *
   * @param earlierNanos the time at which the frames that this one must follow have passed
   */
  private long transferNanos(long nowNanos, int bytes, long earlierNanos) {
    sentBytes += bytes;
    long nanos = Math.max(earlierNanos, own.pass(nowNanos, bytes));
    boolean overtakes = bytes <= PACKET_BYTES && earlierNanos <= nowNanos;
    for (SharedBandwidth capacity : route.shared()) {
      long queuedNanos = capacity.pass(nowNanos, bytes);
      nanos = Math.max(nanos, overtakes ? nowNanos + capacity.nanosFor(bytes) : queuedNanos);
    }
    return nanos;
  }
}
