package io.quorate.core.status;

import java.util.Arrays;
import java.util.Optional;
import java.util.stream.Collectors;

/** A problem of a cluster, and the command that repairs it if there is one. */
public record HealthFinding(String problem, String cause, String remedy, Optional<String> command) {
  public HealthFinding(String problem, String cause, String remedy) {
    this(problem, cause, remedy, Optional.empty());
  }

  /** This finding with a command, whose arguments are quoted for a shell. */
  public HealthFinding run(String... arguments) {
    String line =
        Arrays.stream(arguments)
            .map(word ->
                word.matches("[\\w./,=:-]+") ? word : "'" + word.replace("'", "'\\''") + "'")
            .collect(Collectors.joining(" ", "quorate ", " --execute"));
    return new HealthFinding(problem, cause, remedy, Optional.of(line));
  }
}
