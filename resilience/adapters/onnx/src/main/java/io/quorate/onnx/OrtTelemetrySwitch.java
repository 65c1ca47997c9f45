package io.quorate.onnx;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.SymbolLookup;
import java.nio.charset.StandardCharsets;

/**
 * Keeps ONNX Runtime from uploading telemetry. The runtime's own call for that comes after its
 * first event, so only a variable in the environment of the process prevents all uploads.
 */
@SuppressWarnings("restricted") // the runtime needs native access anyway
final class OrtTelemetrySwitch {
  static final String VARIABLE = "ORT_DISABLE_TELEMETRY";

  private OrtTelemetrySwitch() {}

  /**
   * Sets the variable, unless the process was started with a value. Call this once, before the
   * runtime loads: {@code setenv} is not thread-safe.
   *
   * @throws IllegalStateException if the variable cannot be set
   */
  static void turnOff() {
    if (!System.getenv().getOrDefault(VARIABLE, "").isEmpty()) {
      return;
    }
    String problem =
        "cannot turn off the telemetry of ONNX Runtime; start the process with " + VARIABLE + "=1";
    boolean isSet;
    try (Arena arena = Arena.ofConfined()) {
      isSet =
          System.getProperty("os.name").startsWith("Windows") ? onWindows(arena) : onUnix(arena);
    } catch (Throwable e) { // A method handle declares nothing narrower.
      throw new IllegalStateException(problem, e);
    }
    if (!isSet) {
      throw new IllegalStateException(problem);
    }
  }

  private static boolean onUnix(Arena arena) throws Throwable {
    Linker linker = Linker.nativeLinker();
    return (int)
            linker
                .downcallHandle(
                    linker.defaultLookup().findOrThrow("setenv"),
                    FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS, JAVA_INT))
                .invokeExact(arena.allocateFrom(VARIABLE), arena.allocateFrom("1"), 1)
        == 0;
  }

  private static boolean onWindows(Arena arena) throws Throwable {
    return (int)
            Linker.nativeLinker()
                .downcallHandle(
                    SymbolLookup.libraryLookup("kernel32", arena)
                        .findOrThrow("SetEnvironmentVariableW"),
                    FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS))
                .invokeExact(
                    arena.allocateFrom(VARIABLE, StandardCharsets.UTF_16LE),
                    arena.allocateFrom("1", StandardCharsets.UTF_16LE))
        != 0;
  }
}
