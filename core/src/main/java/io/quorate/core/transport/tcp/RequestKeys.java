package io.quorate.core.transport.tcp;

import io.quorate.core.checksum.SplitMix;

/**
 * Spreads request ids over the slots of a hash table.
 *
 * <p>Netty's maps use a key as its hash, and a removal examines all occupied slots that follow.
 * Consecutive ids would occupy consecutive slots, so each answer would examine all other requests.
 */
final class RequestKeys {
  private RequestKeys() {}

  /** Different ids have different keys. */
  static long of(long id) {
    return SplitMix.mix(id);
  }
}
