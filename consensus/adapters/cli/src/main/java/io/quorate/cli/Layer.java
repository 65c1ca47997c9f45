package io.quorate.cli;

import io.quorate.core.status.Part;

/** The kinds of components in an archive, in the order of a restore. */
enum Layer {
  /** First, since stores may name checkpoints, such as the files of a model. */
  CHECKPOINTS,
  /** All other components. */
  STORES,
  /** Last, so that restored keys never overwrite the results of repeated work. */
  TOPICS;

  boolean includes(Part part) {
    return switch (part.kind()) {
      case "checkpoints" -> this == CHECKPOINTS;
      case "topics" -> this == TOPICS;
      default -> this == STORES;
    };
  }
}
