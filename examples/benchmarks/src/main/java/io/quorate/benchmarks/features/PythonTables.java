package io.quorate.benchmarks.features;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** Runs {@code tables.py}, which writes a table of numbers, and reads it with pandas or pyarrow. */
record PythonTables(String python, String script, Path directory) {
  /** Writes the table in {@code format}, and returns its folder. */
  Path write(String format) throws Exception {
    Path folder = Files.createDirectories(directory.resolve(format));
    run("write", format);
    return folder;
  }

  /** One read of the table in a process that has read it before. */
  OperationCost read(String format) throws Exception {
    return OperationCost.ofCpu(Double.parseDouble(run("read", format)));
  }

  private String run(String action, String format) throws Exception {
    String file = directory.resolve(format).resolve("part." + format).toString();
    Process process =
        new ProcessBuilder(python, script, action, file)
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    if (process.waitFor() != 0) {
      throw new IllegalStateException(
          "QUORATE_PYTHON must be a Python with pandas and pyarrow; " + python + " has failed");
    }
    return output;
  }
}
