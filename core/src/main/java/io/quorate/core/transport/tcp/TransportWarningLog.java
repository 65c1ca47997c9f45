package io.quorate.core.transport.tcp;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.transport.Address;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs why connections end, at most once a minute for each cause and peer, so that a stranger
 * cannot fill the log. Only a few peers are named for each cause in a minute, since the loss of a
 * large cluster would fill it too. Thread-safe.
 */
final class TransportWarningLog {
  private static final Logger log = LoggerFactory.getLogger(TransportWarningLog.class);
  private static final long PERIOD_NANOS = TimeUnit.MINUTES.toNanos(1);
  private static final int MAX_REMEMBERED = 1_024;
  static final int MAX_PER_CAUSE = 20;

  /** Longer than every reason of this library, whose remedy is at its end. */
  private static final int MAX_REASON_LENGTH = 1_000;

  private static final int PIECE_LENGTH = 50;

  /** The warnings of one cause since {@code startNanos}. */
  private static final class Period {
    final long startNanos;
    int warnings;

    Period(long startNanos) {
      this.startNanos = startNanos;
    }
  }

  private final Map<String, Period> periods = new HashMap<>();

  private final Clock clock;

  /** When each cause and peer was last logged; the oldest entry is evicted first. */
  private final Map<String, Long> lastNanos =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Long> eldest) {
          return size() > MAX_REMEMBERED;
        }
      };

  TransportWarningLog(Clock clock) {
    this.clock = clock;
  }

  /** {@code peer} is a node or a host, and {@code detail} may be what the peer says. */
  void connectionEnded(CloseReason reason, String peer, String detail) {
    if (reason.isOrdinary()) {
      log.debug("connection ended peer={} reason={} detail={}", peer, reason, quoteReason(detail));
    } else if (isDue(reason.name(), peer)) {
      log.warn("connection ended peer={} reason={} detail={}", peer, reason, quoteReason(detail));
    }
  }

  /** Nothing can be sent to {@code peer}; {@code why} may be what the peer says. */
  void unreachable(NodeId peer, Address address, String why) {
    if (isDue("unreachable", peer.value())) {
      log.warn("cannot reach peer={} address={} cause={}", peer, address, quoteReason(why));
    }
  }

  /** A message was dropped, since {@code peer} takes at most {@code maxBytes}. */
  void tooLarge(NodeId peer, String service, int bytes, int maxBytes) {
    if (isDue("message dropped", peer.value())) {
      log.warn(
          "message dropped, raise maxPayloadBytes on the peer peer={} service={} bytes={} limit={}",
          peer,
          service,
          bytes,
          maxBytes);
    }
  }

  /** Logs that connections are refused because of a limit. */
  void connectionRefused(String host, String limit) {
    if (isDue("connection refused", limit + " " + host)) {
      log.warn("connection refused host={} limit={}", host, limit);
    }
  }

  /** As {@link Text#quote}, which would cut the remedy off. */
  static String quoteReason(String reason) {
    String shown = Text.excerpt(String.valueOf(reason), MAX_REASON_LENGTH);
    StringBuilder out = new StringBuilder("\"");
    for (int from = 0; from < shown.length(); from += PIECE_LENGTH) {
      String piece =
          Text.quote(shown.substring(from, Math.min(shown.length(), from + PIECE_LENGTH)));
      out.append(piece, 1, piece.length() - 1);
    }
    return out.append('"').toString();
  }

  /** Returns whether a warning may be logged now, and counts it. */
  synchronized boolean isDue(String cause, String peer) {
    String key = cause + " " + peer;
    long now = clock.monotonicNanos();
    Long last = lastNanos.get(key);
    if (last != null && now - last < PERIOD_NANOS) {
      return false;
    }
    Period period = periods.get(cause);
    if (period == null || now - period.startNanos >= PERIOD_NANOS) {
      period = new Period(now);
      periods.put(cause, period);
    }
    if (++period.warnings > MAX_PER_CAUSE) {
      if (period.warnings == MAX_PER_CAUSE + 1) {
        log.warn("more peers are affected, and not logged for up to a minute cause={}", cause);
      }
      return false;
    }
    lastNanos.remove(key);
    lastNanos.put(key, now);
    return true;
  }
}
