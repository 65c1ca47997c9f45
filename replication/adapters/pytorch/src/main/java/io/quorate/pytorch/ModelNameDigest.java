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
    ByteBuffer bytes = ByteBuffer.allocate(Math.multiplyExact(values.length + 1, Float.BYTES));
    bytes.putInt(threads).asFloatBuffer().put(values);
    return digest(bytes.array());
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
    try {
      byte[] digest = MessageDigest.getInstance("SHA-256").digest(bytes);
      return HexFormat.of().formatHex(digest, 0, BYTES);
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }
}
