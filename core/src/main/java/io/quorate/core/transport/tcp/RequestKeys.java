package io.quorate.core.transport.tcp;

/**
 * Spreads request ids over the slots of a hash table.
 *
 * <p>Netty's maps use a key as its hash, and a removal examines all occupied slots that follow.
 * Consecutive ids would occupy consecutive slots, so each answer would examine all other requests.
 */
final class RequestKeys {
  /** Odd, so that different ids have different keys. */
  private static final long GOLDEN_RATIO = 0x9E3779B97F4A7C15L;

  private RequestKeys() {}

  static long of(long id) {
    return id * GOLDEN_RATIO;
  }
}
