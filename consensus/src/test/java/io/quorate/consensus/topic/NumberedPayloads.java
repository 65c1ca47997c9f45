package io.quorate.consensus.topic;

import io.quorate.core.pubsub.Message;
import io.quorate.core.sim.SimDisk;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.SplittableRandom;

/** Payloads that begin with their number, from which all their other bytes follow. */
final class NumberedPayloads {
  private static final int MARK_BYTES = 16;

  private NumberedPayloads() {}

  static byte[] of(int number, int length) {
    byte[] payload = new byte[length];
    new SplittableRandom(number).nextBytes(payload);
    ByteBuffer.wrap(payload).putInt(number);
    return payload;
  }

  /** The number of {@code message}; -1 if any of its bytes is wrong. */
  static int numberOf(Message message, int length) {
    int number = message.payload().getInt();
    return message.payload().equals(ByteBuffer.wrap(of(number, length))) ? number : -1;
  }

  /** The beginning of a payload, as it occurs in the result of {@link #contentOf}. */
  static String markOf(int number) {
    return new String(of(number, MARK_BYTES), StandardCharsets.ISO_8859_1);
  }

  /** The bytes of all files whose paths contain {@code part}. */
  static String contentOf(SimDisk disk, String part) {
    StringBuilder all = new StringBuilder();
    disk.paths().stream()
        .filter(path -> path.contains(part))
        .forEach(path -> all.append(new String(disk.visible(path), StandardCharsets.ISO_8859_1)));
    return all.toString();
  }
}
