package io.quorate.onnx;

import java.io.BufferedReader;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import javax.management.JMException;
import javax.management.JMRuntimeException;
import javax.management.ObjectName;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the memory that a load adds to the process outside the Java heap. The runtime reports no
 * such figure, and a forest of decision trees takes several times the size of its file.
 *
 * <p>Needs Linux; the growth is 0 elsewhere. Loads take turns, so that they do not count each
 * other's memory. Native allocations of other threads are included.
 *
 * <p>So is the growth of a heap without compressed pointers, as with ZGC. A load waits for its turn
 * for up to 10 s.
 */
final class NativeMemoryMeter implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(OnnxModel.class);
  private static final Path MAPPINGS = Path.of("/proc/self/smaps");
  private static final String ANONYMOUS = "Anonymous:";

  /** HotSpot maps a heap with compressed pointers below this address; malloc maps above it. */
  private static final long HEAP_END = 1L << 36;

  /** A load that hangs delays others for this long. */
  private static final long TURN_SECONDS = 10;

  private static final ReentrantLock TURN = new ReentrantLock(true);

  private final boolean hasTurn = Files.isReadable(MAPPINGS) && awaitTurn();
  private final OptionalLong before = residentBytes();

  private static boolean awaitTurn() {
    try {
      return TURN.tryLock(TURN_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** The growth since this object was created. */
  long grownBytes() {
    return before.isEmpty() ? 0 : Math.max(0, residentBytes().orElse(0) - before.getAsLong());
  }

  private static OptionalLong residentBytes() {
    if (!Files.isReadable(MAPPINGS)) {
      return OptionalLong.empty();
    }
    // Otherwise a load would seem to cost nothing where it reuses free memory.
    trim();
    try (BufferedReader lines = Files.newBufferedReader(MAPPINGS, StandardCharsets.ISO_8859_1)) {
      long kibibytes = 0;
      boolean isNative = false;
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        int dash = line.indexOf('-');
        if (dash > 0 && dash < line.indexOf(' ')) {
          isNative = Long.parseUnsignedLong(line, 0, dash, 16) >= HEAP_END;
        } else if (isNative && line.startsWith(ANONYMOUS)) {
          kibibytes += Long.parseLong(line.substring(ANONYMOUS.length()).replace("kB", "").strip());
        }
      }
      return OptionalLong.of(kibibytes << 10);
    } catch (IOException | NumberFormatException e) {
      log.warn("memory of a model not measured; counting the size of its files", e);
      return OptionalLong.empty();
    }
  }

  /** Asks the C library to return its free memory to the system. */
  static void trim() {
    try {
      ObjectName commands = new ObjectName("com.sun.management:type=DiagnosticCommand");
      ManagementFactory.getPlatformMBeanServer()
          .invoke(commands, "systemTrimNativeHeap", new Object[0], new String[0]);
    } catch (JMException | JMRuntimeException e) {
      log.debug("this JVM cannot trim its native heap", e);
    }
  }

  @Override
  public void close() {
    if (hasTurn) {
      TURN.unlock();
    }
  }
}
