package io.quorate.consensus.topic;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether the snapshots of a replica may refer to its files. A member without files cannot
 * read such snapshots, so the gate opens once all members have confirmed that they keep files. It
 * never closes again. Thread-safe.
 */
final class FileSnapshotGate {
  private static final Logger log = LoggerFactory.getLogger(FileSnapshotGate.class);

  private volatile boolean open;

  /** Null until the topics are open. */
  private volatile TopicFeatureGate members;

  /** True if the members have been asked since the last snapshot. */
  private volatile boolean hasAsked;

  /** Opens the gate without asking the members. */
  void open() {
    open = true;
  }

  boolean isOpen() {
    return open;
  }

  /** Sets the means to ask the members. */
  void consult(TopicFeatureGate featureGate) {
    members = featureGate;
  }

  /** Asks the members while the gate is closed, once for each snapshot. */
  void filesAreUsed() {
    if (open || hasAsked || members == null) {
      return;
    }
    hasAsked = true;
    members
        .confirmFileSnapshots()
        .whenComplete((confirmed, failure) -> {
          if (failure == null) {
            open();
          } else {
            log.debug(
                "a member has not confirmed that it keeps files, snapshots copy files", failure);
          }
        });
  }

  /** Lets the next use of files ask the members again. */
  void snapshotTaken() {
    hasAsked = false;
  }
}
