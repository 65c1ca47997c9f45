package io.quorate.core.transport;

import io.quorate.core.argument.ArgumentBounds;

/**
 * Limits above which a transport refuses messages. In a heap of less than a gigabyte it takes less
 * than some of these numbers say.
 *
 * @param maxPayloadBytes the largest payload of one message, sent or received; 1 KiB to 1 GiB
 * @param highWaterBytes once more than this waits to be sent to one peer, messages to it are
 *     refused
 * @param lowWaterBytes once less than this waits, they are taken again; at most {@code
 *     highWaterBytes}
 * @param maxRequestsInFlight requests that may wait for an answer on one connection; more are
 *     refused
 * @param maxRequestBytesInFlight payloads of requests on one connection that this node has taken
 *     and not answered; what is more is refused; at least {@code maxPayloadBytes}
 * @param maxConnections nodes that may be connected to this one at a time; more are refused,
 *     except for those with a {@linkplain Transport#reserveConnection reserved connection}
 * @param maxHandshakesPerAddress accepted connections from one IP address that have not
 *     authenticated yet; more are closed at once
 */
public record TransportLimits(
    int maxPayloadBytes,
    int highWaterBytes,
    int lowWaterBytes,
    int maxRequestsInFlight,
    int maxRequestBytesInFlight,
    int maxConnections,
    int maxHandshakesPerAddress) {
  public TransportLimits {
    ArgumentBounds.requireRange("maxPayloadBytes", maxPayloadBytes, 1 << 10, 1 << 30);
    ArgumentBounds.requireRange("highWaterBytes", highWaterBytes, 1, 1 << 30);
    ArgumentBounds.requireRange("lowWaterBytes", lowWaterBytes, 1, highWaterBytes);
    ArgumentBounds.requireRange("maxRequestsInFlight", maxRequestsInFlight, 1, 1 << 24);
    ArgumentBounds.requireRange(
        "maxRequestBytesInFlight", maxRequestBytesInFlight, maxPayloadBytes, 1 << 30);
    ArgumentBounds.requireRange("maxConnections", maxConnections, 1, 1 << 20);
    ArgumentBounds.requireRange("maxHandshakesPerAddress", maxHandshakesPerAddress, 1, maxConnections);
  }

  /**
   * 4 MiB a payload, 8 and 4 MiB of water marks, 16,384 requests of 64 MiB in flight, 4,096
   * connections, 64 handshakes an address.
   */
  public static TransportLimits defaults() {
    return new TransportLimits(4 << 20, 8 << 20, 4 << 20, 16_384, 64 << 20, 4_096, 64);
  }

  public TransportLimits withMaxPayloadBytes(int maxPayloadBytes) {
    return new TransportLimits(
        maxPayloadBytes,
        highWaterBytes,
        lowWaterBytes,
        maxRequestsInFlight,
        maxRequestBytesInFlight,
        maxConnections,
        maxHandshakesPerAddress);
  }

  /** Both water marks. */
  public TransportLimits withWaterMarkBytes(int highWaterBytes, int lowWaterBytes) {
    return new TransportLimits(
        maxPayloadBytes,
        highWaterBytes,
        lowWaterBytes,
        maxRequestsInFlight,
        maxRequestBytesInFlight,
        maxConnections,
        maxHandshakesPerAddress);
  }

  public TransportLimits withMaxRequestsInFlight(int maxRequestsInFlight) {
    return new TransportLimits(
        maxPayloadBytes,
        highWaterBytes,
        lowWaterBytes,
        maxRequestsInFlight,
        maxRequestBytesInFlight,
        maxConnections,
        maxHandshakesPerAddress);
  }

  public TransportLimits withMaxRequestBytesInFlight(int maxRequestBytesInFlight) {
    return new TransportLimits(
        maxPayloadBytes,
        highWaterBytes,
        lowWaterBytes,
        maxRequestsInFlight,
        maxRequestBytesInFlight,
        maxConnections,
        maxHandshakesPerAddress);
  }

  /** Both limits on accepted connections. */
  public TransportLimits withMaxConnections(int maxConnections, int maxHandshakesPerAddress) {
    return new TransportLimits(
        maxPayloadBytes,
        highWaterBytes,
        lowWaterBytes,
        maxRequestsInFlight,
        maxRequestBytesInFlight,
        maxConnections,
        maxHandshakesPerAddress);
  }
}
