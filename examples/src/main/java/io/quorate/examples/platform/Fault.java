package io.quorate.examples.platform;

import java.time.Duration;

/** A fault, and the check whether the platform has recovered from it. */
interface Fault {
  /** The name in the table, such as {@code replica killed}. */
  String name();

  /** The time limit for the platform to recover. */
  default Duration limit() {
    return Duration.ofSeconds(2);
  }

  /** Breaks it; says what was done, for people. */
  String strike() throws Exception;

  /** Returns whether the platform has got over it, although it is still broken. */
  boolean isOvercome() throws Exception;

  /** Mends it; says what was done, for people. */
  String mend() throws Exception;
}
