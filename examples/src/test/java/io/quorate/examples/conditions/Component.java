package io.quorate.examples.conditions;

import java.util.List;
import java.util.function.Function;

/**
 * A row of the table.
 *
 * @param name the name in the table and on the command line
 * @param workload creates the workload, without starting any node
 */
record Component(String name, Function<Cluster, Workload> workload) {
  static final List<Component> ALL =
      List.of(
          new Component("store", cluster -> new ConsistentStoreWorkload(cluster, false)),
          new Component("store-on-disk", cluster -> new ConsistentStoreWorkload(cluster, true)),
          new Component("sharded", ShardedStoreWorkload::new),
          new Component("locks", LockWorkload::new),
          new Component("limits", LimitWorkload::new),
          new Component("daily-jobs", DailyJobWorkload::new),
          new Component("topics", MemberTopicsWorkload::new),
          new Component("topics-outside", OutsideTopicsWorkload::new),
          new Component("broker", DurableBrokerWorkload::new),
          new Component("quorum", QuorumStoreWorkload::new),
          new Component("eventual", EventualStoreWorkload::new),
          new Component("checkpoints", CheckpointWorkload::new),
          new Component("training", TrainingWorkload::new),
          new Component("parameters", ParameterTableWorkload::new),
          new Component("membership", MembershipWorkload::new));

  static Component named(String name) {
    return ALL.stream()
        .filter(component -> component.name().equals(name))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("no component is called " + name));
  }
}
