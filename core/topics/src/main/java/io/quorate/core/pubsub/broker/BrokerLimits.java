package io.quorate.core.pubsub.broker;

/** Limits for users' values, and for bytes from other nodes. */
public final class BrokerLimits {
  public static final int MAX_KEY_LENGTH = 1_024;
  public static final int MAX_HEADERS = 64;
  public static final int MAX_HEADER_LENGTH = 4_096;

  /** The longest header value in UTF-8. Every release accepts this length. */
  public static final int MAX_HEADER_BYTES = 3 * MAX_HEADER_LENGTH;

  /** The most deliveries that a subscription may have at a time. */
  public static final int MAX_CREDITS = 65_536;

  /** The most deliveries in one acknowledgement. */
  public static final int MAX_ACKS = 65_536;

  private BrokerLimits() {}
}
