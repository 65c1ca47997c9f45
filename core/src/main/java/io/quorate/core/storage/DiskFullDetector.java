package io.quorate.core.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Distinguishes a full device from a broken one. Java gives the reason only as text, in the
 * system's language. Linux has a device that is always full: its error message is also that of
 * every other full device.
 */
final class DiskFullDetector {
  private static final Path ALWAYS_FULL = Path.of("/dev/full");

  /**
   * The word for a quota in the languages into which the C library is translated. No device has a
   * quota that is always exceeded, so this text cannot be learned.
   */
  private static final List<String> QUOTA =
      List.of(
          "quota",
          "quotum",
          "cuota",
          "cota d",
          "kvot",
          "kvót",
          " kota",
          "квот",
          "levykiintiö",
          "όριο χρήσης δίσκου",
          "limit dyskowy",
          "hạn ngạch",
          "使用量制限",
          "할당량",
          "限额",
          "配額");

  /** If fewer bytes are free, a failed write has failed for lack of space. */
  private static final long NOTHING_BYTES = 4 << 10;

  /** Loaded once; empty where there is no such device. */
  private static final class Words {
    static final Optional<String> LEARNED = learn();

    private static Optional<String> learn() {
      if (!Files.isWritable(ALWAYS_FULL) || Files.isRegularFile(ALWAYS_FULL)) {
        return Optional.empty();
      }
      try (FileChannel full = FileChannel.open(ALWAYS_FULL, StandardOpenOption.WRITE)) {
        full.write(ByteBuffer.allocate(1));
        return Optional.empty();
      } catch (IOException e) {
        // This failure is the expected one.
        return Optional.ofNullable(e.getMessage());
      }
    }
  }

  private DiskFullDetector() {}

  static boolean isMeant(String reason, Supplier<Long> usableBytes) {
    return isMeant(reason, () -> Words.LEARNED, usableBytes);
  }

  /**
   * Returns whether {@code reason} says that the device is full.
   *
   * @param learned the message of a full device on this system, if known
   */
  static boolean isMeant(
      String reason, Supplier<Optional<String>> learned, Supplier<Long> usableBytes) {
    String words = reason.toLowerCase(Locale.ROOT);
    return words.contains("no space left")
        || QUOTA.stream().anyMatch(words::contains)
        || words.contains("not enough space")
        || learned.get().filter(reason::endsWith).isPresent()
        || usableBytes.get() < NOTHING_BYTES;
  }
}
