package io.quorate.cli;

import io.quorate.core.status.ReportedComponent;

/** The kinds of components in an archive, in the order of a restore. */
enum ArchiveLayer {
  /** First, since checkpoints name the cuts of parameter tables. */
  TABLES,
  /** Before the stores, which may name checkpoints, such as the files of a model. */
  CHECKPOINTS,
  /** Components without snapshots, which a backup reads while they change. */
  SCANNED,
  /** Components in Raft groups, which a backup captures at one instant. */
  CAPTURED,
  /** Last, so that restored keys never overwrite the results of repeated work. */
  TOPICS;

  boolean includes(ReportedComponent part) {
    return switch (part.kind()) {
      case "tables" -> this == TABLES;
      case "checkpoints" -> this == CHECKPOINTS;
      case "coordination", "store", "sharded", "group" -> this == CAPTURED;
      case "topics" -> this == TOPICS;
      default -> this == SCANNED;
    };
  }
}
