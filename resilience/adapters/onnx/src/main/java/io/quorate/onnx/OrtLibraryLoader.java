package io.quorate.onnx;

import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtLoggingLevel;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.InaccessibleObjectException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Loads ONNX Runtime, which unpacks its libraries into {@code java.io.tmpdir}. */
final class OrtLibraryLoader {
  private static final Logger log = LoggerFactory.getLogger(OnnxModel.class);
  private static final Path MAPPINGS = Path.of("/proc/self/maps");
  private static final Pattern UNPACKED =
      Pattern.compile("(?m) (/.*/onnxruntime-java[0-9]+)/libonnxruntime4j_jni\\.so$");

  /** Loads on first use. A failure is kept, since the JVM reports its cause only once. */
  private static final class Attempt {
    static final Supplier<OrtEnvironment> RESULT = tryLoad(OrtLibraryLoader::load);
  }

  private OrtLibraryLoader() {}

  /**
   * Returns the runtime of this process.
   *
   * @throws IllegalStateException if its native libraries cannot be loaded
   */
  static OrtEnvironment runtime() {
    return Attempt.RESULT.get();
  }

  /** Runs {@code load} with telemetry off. The result returns the runtime, or throws the reason. */
  static Supplier<OrtEnvironment> tryLoad(Supplier<OrtEnvironment> load) {
    try {
      OrtTelemetrySwitch.turnOff();
    } catch (IllegalStateException e) {
      return () -> {
        throw new IllegalStateException(e.getMessage(), e);
      };
    }
    try {
      OrtEnvironment runtime = load.get();
      return () -> runtime;
    } catch (LinkageError | RuntimeException e) {
      Throwable root = e;
      while (root.getCause() != null) {
        root = root.getCause();
      }
      String message =
          "cannot load ONNX Runtime; java.io.tmpdir must be a writable folder that allows"
              + " executable files, was "
              + System.getProperty("java.io.tmpdir")
              + ": "
              + root;
      return () -> {
        throw new IllegalStateException(message, e);
      };
    }
  }

  /**
   * Loads the runtime. On Linux, deletes the unpacked files at once, which stay mapped: the runtime
   * deletes them only at an orderly exit, so each killed process would leave 24 MB.
   */
  private static OrtEnvironment load() {
    OrtEnvironment runtime = OrtEnvironment.getEnvironment();
    retainEnvironment();
    if (Files.isReadable(MAPPINGS) && System.getProperty("onnxruntime.native.path") == null) {
      try {
        Matcher found =
            UNPACKED.matcher(new String(Files.readAllBytes(MAPPINGS), StandardCharsets.UTF_8));
        if (found.find()) {
          Path folder = Path.of(found.group(1));
          Files.deleteIfExists(folder.resolve("libonnxruntime4j_jni.so"));
          Files.deleteIfExists(folder.resolve("libonnxruntime.so"));
          // Fails for a build with further providers, which still needs the folder.
          Files.delete(folder);
        }
      } catch (IOException e) {
        log.debug("unpacked libraries stay until the process exits", e);
      }
    }
    return runtime;
  }

  /**
   * Takes a second reference to the native environment, which is never released. The runtime's
   * shutdown hook releases the first one while other hooks may still drain a server, and a freed
   * environment crashes the process at its next log line. The binding has no public call for this.
   */
  private static void retainEnvironment() {
    try {
      Field api =
          Class.forName("ai.onnxruntime.OnnxRuntime", true, OrtEnvironment.class.getClassLoader())
              .getDeclaredField("ortApiHandle");
      Method create =
          OrtEnvironment.class.getDeclaredMethod(
              "createHandle", long.class, int.class, String.class);
      api.setAccessible(true);
      create.setAccessible(true);
      create.invoke(
          null,
          api.getLong(null),
          OrtLoggingLevel.ORT_LOGGING_LEVEL_WARNING.getValue(),
          OrtEnvironment.DEFAULT_NAME);
    } catch (ReflectiveOperationException | InaccessibleObjectException | SecurityException e) {
      log.warn(
          "ONNX Runtime is unsafe in shutdown hooks; finish all predictions before the exit", e);
    }
  }
}
