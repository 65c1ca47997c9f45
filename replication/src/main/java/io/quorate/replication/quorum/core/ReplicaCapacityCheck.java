package io.quorate.replication.quorum.core;

/**
 * The replicas that have room for the value of an operation, according to their answers.
 *
 * @param certain replicas that have room
 * @param full replicas whose disk is full or has failed
 * @param crowded replicas without memory for a new key
 * @param unknown replicas that may still answer
 */
record ReplicaCapacityCheck(long certain, long full, long crowded, long unknown) {
  static ReplicaCapacityCheck of(Operation operation) {
    long certain = 0;
    long full = 0;
    long crowded = 0;
    for (int i = 0; i < operation.plan.replicas().size(); i++) {
      QuorumMessage.Held held = operation.answerOf(i);
      if (held == null) {
        continue;
      }
      if (!held.writable() && !(held.reserved() && operation.kind == Operation.Kind.DELETE)) {
        full |= 1L << i;
      } else if (held.crowded() && operation.kind == Operation.Kind.PUT) {
        crowded |= 1L << i;
      } else {
        certain |= 1L << i;
      }
    }
    long unknown = operation.plan.readers() & ~(certain | full | crowded | operation.declined());
    return new ReplicaCapacityCheck(certain, full, crowded, unknown);
  }

  /** Returns whether the value certainly does not fit on enough replicas. */
  boolean isTooLittleFor(Plan plan) {
    return !Quota.allMet(plan.write(), plan.all() & ~(full | crowded));
  }

  /**
   * Returns whether it depends on an outstanding answer whether the value fits. If the value were
   * written before that answer, one replica could hold a value that the others refuse.
   */
  boolean isOpenFor(Plan plan) {
    return (full | crowded) != 0 && unknown != 0 && !Quota.allMet(plan.write(), certain);
  }

  String problem(Plan plan) {
    return crowded == 0
        ? "too few replicas have room on their disks"
        : "no memory for a new key on "
            + plan.nodesOf(crowded)
            + ": delete data or start the JVM with a larger heap (-Xmx)";
  }
}
