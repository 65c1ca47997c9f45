package io.quorate.examples.distance;

import java.util.Locale;

/** A bulk transfer, or the operations whose latencies are measured. */
enum Subject {
  SNAPSHOT,
  HINTS,
  REPAIR,
  MOVE,
  CHECKPOINT,
  GRADIENTS,
  LATENCIES;

  String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
