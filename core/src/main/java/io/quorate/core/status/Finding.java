package io.quorate.core.status;

import java.util.Arrays;
import java.util.Optional;
import java.util.stream.Collectors;

/** A problem of a cluster, and the command that repairs it if there is one. */
public record Finding(String problem, String cause, String remedy, Optional<String> command) {
  public Finding(String problem, String cause, String remedy) {
    this(problem, cause, remedy, Optional.empty());
  }

  /** This finding with a command, whose arguments are quoted for a shell. */
  public Finding run(String... arguments) {
    String line =
        Arrays.stream(arguments)
            .map(
                word ->
                    word.matches("[\\w./,=:-]+") ? word : "'" + word.replace("'", "'\\''") + "'")
            .collect(Collectors.joining(" ", "quorate ", " --execute"));
    return new Finding(problem, cause, remedy, Optional.of(line));
  }
}
