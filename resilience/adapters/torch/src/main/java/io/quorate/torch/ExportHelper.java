package io.quorate.torch;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;

/** The command {@code java -jar quorate-torch.jar FOLDER}, which writes out the Python package. */
final class ExportHelper {
  static final String PACKAGE = "quorate_torch";

  private static final List<String> FILES =
      List.of(
          "__init__.py",
          "batch.py",
          "comparison.py",
          "compiler.py",
          "constants.py",
          "errors.py",
          "graphs.cpp",
          "graphs.py",
          "guards.py",
          "network.py",
          "package.py",
          "rows.py",
          "serving.py",
          "tracing.py",
          "training.py",
          "update.py");

  private ExportHelper() {}

  static void main(String[] arguments) throws IOException {
    if (arguments.length != 1 || arguments[0].startsWith("-")) {
      System.err.println("Usage: java -jar quorate-torch.jar FOLDER");
      System.err.println("Writes the Python package " + PACKAGE + " into FOLDER.");
      System.exit(2);
    }
    Path target = Files.createDirectories(Path.of(arguments[0], PACKAGE));
    for (String name : FILES) {
      try (InputStream in = ExportHelper.class.getResourceAsStream(PACKAGE + "/" + name)) {
        Files.copy(in, target.resolve(name), StandardCopyOption.REPLACE_EXISTING);
      }
    }
    IO.println("wrote " + target);
  }
}
