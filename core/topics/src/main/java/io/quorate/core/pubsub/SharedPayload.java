package io.quorate.core.pubsub;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** A payload in a larger array that never changes, which all subscribers share. Thread-safe. */
final class SharedPayload {
  /** Never handed out, so its position and limit stay as they are. */
  private volatile ByteBuffer part;

  SharedPayload(ByteBuffer part) {
    this.part = part;
  }

  int length() {
    return part.remaining();
  }

  ByteBuffer view() {
    return part.slice();
  }

  byte[] copy() {
    ByteBuffer now = part;
    return Arrays.copyOfRange(now.array(), now.position(), now.limit());
  }

  /** The payload as an array. The first call copies it, and lets go of the larger array. */
  byte[] array() {
    ByteBuffer now = part;
    if (now.remaining() < now.capacity()) {
      now = ByteBuffer.wrap(copy());
      part = now;
    }
    return now.array();
  }

  String text() {
    ByteBuffer now = part;
    return new String(now.array(), now.position(), now.remaining(), StandardCharsets.UTF_8);
  }
}
