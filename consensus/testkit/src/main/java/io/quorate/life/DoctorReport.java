package io.quorate.life;

import io.quorate.cli.SimulatedCommandLine.Result;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** The output of {@code doctor}, as an operator reads it. */
record DoctorReport(Result result) {
  private static final Pattern FINDING =
      Pattern.compile("Problem: (.*?) Cause: .*? Remedy: (.*?)(?= Problem: |$)");
  private static final Pattern COMMAND = Pattern.compile("quorate (\\S.*? --execute)");

  /** A problem, and the text of its remedy. */
  record Finding(String problem, String remedy) {
    /** The command that the remedy prints, without the name of the program. */
    Optional<String> command() {
      return first(COMMAND);
    }

    boolean isOfDailyJob() {
      return problem.matches("The daily job .* has failed\\.");
    }

    /** The first group of the first match in the remedy. */
    Optional<String> first(Pattern pattern) {
      return pattern.matcher(remedy).results().map(match -> match.group(1)).findFirst();
    }
  }

  /** A failed daily job is the application's problem, and stays until its next run. */
  boolean isHealthy() {
    return result.code() == 0
        || !findings().isEmpty() && findings().stream().allMatch(Finding::isOfDailyJob);
  }

  /** Returns whether only a repeated restore is missing, which the operator runs next. */
  boolean awaitsRestore() {
    return findings().stream()
        .filter(finding -> !finding.isOfDailyJob())
        .map(Finding::problem)
        .toList()
        .equals(List.of("A restore has not finished."));
  }

  List<Finding> findings() {
    return FINDING
        .matcher(result.text())
        .results()
        .map(match -> new Finding(match.group(1), match.group(2)))
        .toList();
  }
}
