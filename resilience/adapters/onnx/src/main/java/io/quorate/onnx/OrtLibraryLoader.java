package io.quorate.onnx;

import ai.onnxruntime.OrtEnvironment;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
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

  private OrtLibraryLoader() {}

  /**
   * Loads the runtime. On Linux, deletes the unpacked files at once, which stay mapped: the runtime
   * deletes them only at an orderly exit, so each killed process would leave 24 MB.
   */
  static OrtEnvironment load() {
    OrtEnvironment runtime = OrtEnvironment.getEnvironment();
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
}
