package io.quorate.examples.conditions;

/** Ends a cell whose workload cannot continue. */
final class StalledException extends RuntimeException {
  StalledException(String message) {
    super(message);
  }
}
