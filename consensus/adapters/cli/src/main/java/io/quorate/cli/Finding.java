package io.quorate.cli;

import io.quorate.core.admin.Report;
import java.util.Arrays;
import java.util.Optional;
import java.util.stream.Collectors;

/** A problem of a cluster, and the command that repairs it if there is one. */
record Finding(String problem, String cause, String remedy, Optional<String> command) {
  Finding(String problem, String cause, String remedy) {
    this(problem, cause, remedy, Optional.empty());
  }

  /** This finding with a command, whose arguments are quoted for a shell. */
  Finding run(String... arguments) {
    String line =
        Arrays.stream(arguments)
            .map(
                word ->
                    word.matches("[\\w./,=:-]+") ? word : "'" + word.replace("'", "'\\''") + "'")
            .collect(Collectors.joining(" ", "quorate ", " --execute"));
    return new Finding(problem, cause, remedy, Optional.of(line));
  }

  Report report() {
    return Report.of("problem", problem)
        .with("cause", cause)
        .with("remedy", remedy)
        .with("command", command);
  }
}
