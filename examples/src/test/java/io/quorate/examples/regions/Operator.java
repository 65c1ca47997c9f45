package io.quorate.examples.regions;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Runs {@code quorate-cli.jar} in this region, against the node at {@code address}. */
record Operator(String jar, String address) {
  /** The time of a whole command, including the start of its JVM. Throws unless it succeeds. */
  double seconds(String... arguments) throws IOException, InterruptedException {
    ProcessBuilder command = new ProcessBuilder("java", "-jar", jar);
    command.command().addAll(List.of(arguments));
    command.environment().put("QUORATE_ADDRESS", address);
    Path log = Rig.file("command.log");
    double start = Rig.seconds();
    int code = command.redirectErrorStream(true).redirectOutput(log.toFile()).start().waitFor();
    if (code != 0) {
      throw new IOException(
          arguments[0] + " has exited with " + code + ": " + Files.readString(log));
    }
    return Rig.seconds() - start;
  }
}
