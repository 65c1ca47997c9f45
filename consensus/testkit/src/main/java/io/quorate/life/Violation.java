package io.quorate.life;

import io.quorate.core.future.FailureInspector;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The violation of a guarantee that the simulation checks. */
final class Violation extends AssertionError {
  private static final Pattern FUTURES =
      Pattern.compile("io\\.quorate\\.core\\.(callback|future|lifecycle)\\.");

  final Check check;

  Violation(Check check, String what) {
    super(check.name().toLowerCase(Locale.ROOT) + ": " + what);
    this.check = check;
  }

  /** The first frames of {@code stack} outside the JDK and the library's futures. */
  static List<StackTraceElement> place(StackTraceElement[] stack) {
    return Stream.of(stack)
        .filter(frame -> frame.getModuleName() == null)
        .filter(frame -> !FUTURES.matcher(frame.getClassName()).lookingAt())
        .limit(3)
        .toList();
  }

  /** The violation among the causes of {@code failure}, or a new one of {@code otherwise}. */
  static Violation of(Throwable failure, Check otherwise) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof Violation violation) {
        return violation;
      }
    }
    Throwable cause = FailureInspector.cause(failure);
    Violation violation =
        new Violation(otherwise, cause instanceof AssertionError ? cause.getMessage() : "" + cause);
    violation.initCause(cause);
    return violation;
  }
}
