package io.quorate.pytorch;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;

/** Short SHA-256 digests for the names of models. */
final class ModelNameDigest {
  private static final int BYTES = 6;
  private static final int CHUNK_FLOATS = 4_096;

  private ModelNameDigest() {}

  /** A digest of the names and shapes of parameters, in their order. */
  static String of(NetworkInstance instance) {
    StringBuilder text = new StringBuilder();
    for (NetworkInstance.Weight weight : instance.weights()) {
      text.append(weight.name()).append(weight.array().getShape()).append('\n');
    }
    instance.frozen().forEach(text::append);
    return digest(text.toString().getBytes(StandardCharsets.UTF_8));
  }

  /** A digest of the bits of {@code values} and of the number of threads that computed them. */
  static String of(float[] values, int threads) {
    MessageDigest digest = sha256();
    ByteBuffer chunk = ByteBuffer.allocate(CHUNK_FLOATS * Float.BYTES);
    digest.update(chunk.putInt(0, threads).array(), 0, Integer.BYTES);
    for (int from = 0; from < values.length; ) {
      int count = Math.min(CHUNK_FLOATS, values.length - from);
      chunk.asFloatBuffer().put(values, from, count);
      digest.update(chunk.array(), 0, count * Float.BYTES);
      from += count;
    }
    return HexFormat.of().formatHex(digest.digest(), 0, BYTES);
  }

  /** A digest of {@code layout}, which is itself a digest, and of the frozen values, if any. */
  static String of(String layout, List<float[]> frozen) {
    String all = layout;
    for (float[] values : frozen) {
      all = digest((all + of(values, 0)).getBytes(StandardCharsets.UTF_8));
    }
    return all;
  }

  /** Returns whether a digest ends {@code name}. */
  static boolean ends(String name) {
    return name.matches(".*-[0-9a-f]{" + 2 * BYTES + "}");
  }

  private static String digest(byte[] bytes) {
    return HexFormat.of().formatHex(sha256().digest(bytes), 0, BYTES);
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }
}
