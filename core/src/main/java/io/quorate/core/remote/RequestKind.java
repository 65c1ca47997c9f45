package io.quorate.core.remote;

import io.quorate.core.transport.Endpoint;
import java.time.Duration;

/**
 * Requests of one service that have a similar cost. Each kind has its own time-outs and its own
 * estimate of the answer's size, so quick requests do not shorten the time-out of slow ones.
 *
 * @param name distinguishes the kinds of one service
 * @param minTimeout the lower limit of the time-out, which follows the round trips
 * @param maxTimeout its upper limit
 * @param level the lowest {@linkplain Endpoint#level level} of a peer that understands the kind
 */
public record RequestKind(
    String name, Traffic traffic, Duration minTimeout, Duration maxTimeout, int level) {
  /** A kind that all releases understand, with no upper limit of its own for the time-out. */
  public RequestKind(String name, Traffic traffic, Duration minTimeout) {
    this(name, traffic, minTimeout, RequestTimeouts.NO_LIMIT, 1);
  }

  /** Returns a copy whose time-out never exceeds {@code max}. */
  public RequestKind withMaxTimeout(Duration max) {
    return new RequestKind(name, traffic, minTimeout, max, level);
  }

  /** Returns a copy that is sent only to peers of at least {@code lowest} level. */
  public RequestKind withLevel(int lowest) {
    return new RequestKind(name, traffic, minTimeout, maxTimeout, lowest);
  }
}
