package io.quorate.core.transport.rpc;

import io.quorate.core.transport.Address;
import io.quorate.core.transport.Datagrams;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The behaviour that datagrams over UDP and in memory have in common. */
public final class DatagramRules {
  private static final Logger log = LoggerFactory.getLogger(DatagramRules.class);

  private DatagramRules() {}

  /** Calls {@code receiver}, and logs its failure. */
  public static void deliver(Datagrams.Receiver receiver, Address from, byte[] payload) {
    try {
      receiver.onDatagram(from, payload);
    } catch (Throwable e) {
      // Other datagrams and sockets are not affected.
      log.error("receiver of datagrams failed from={}", from, e);
    }
  }

  /** Rejects a payload that does not fit into a datagram. */
  public static void requireSmall(byte[] payload) {
    if (payload.length > Datagrams.MAX_PAYLOAD_BYTES) {
      throw new IllegalArgumentException(
          "datagram must be at most "
              + Datagrams.MAX_PAYLOAD_BYTES
              + " bytes, was "
              + payload.length);
    }
  }
}
