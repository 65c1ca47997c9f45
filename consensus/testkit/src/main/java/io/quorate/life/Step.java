package io.quorate.life;

import java.util.Locale;

/** The events of which a seed composes a life. */
public enum Step {
  // Faults. Most begin a little later and last for a while, so that they overlap the next steps.
  CRASH(2),
  POWER_FAILURE(2),
  PAUSE(2),
  PARTITION(4),
  PACKET_LOSS(1),
  SLOW_DISK(1),
  FULL_DISK(2),
  READ_ONLY_DISK(1),
  WIPED_DISK(2),
  DEAD_MACHINE(1),
  /** Several machines lose their disks: the founders, a zone, or a majority. */
  DISASTER(2),
  BURST(3),

  // Operations.
  ADD(3),
  REPLACE(2),
  REMOVE(2),
  REPLACE_FOUNDERS(1),
  ROLLING_RESTART(1),
  /** A rolling restart that waits only for {@code /ready}, and gives each node an empty disk. */
  NEW_DISKS(1),
  /** A rolling restart with the next {@linkplain Life#version version} of the application. */
  UPDATE(1),
  RESTART_ALL(1),
  DOCTOR(2),
  BACKUP(2),
  /** A restore into the running cluster, or into a new one. */
  RESTORE(2),

  // Mistakes.
  /** A node of another cluster runs with the name and the address of a member. */
  SECOND_CLUSTER(1),
  FOREIGN_DIRECTORY(1),
  /** A member starts from an earlier copy of its directory, or a removed node returns. */
  OLD_DIRECTORY(1),
  REPEATED_COMMAND(1),
  CANCELLED_COMMAND(1);

  /** The relative frequency. */
  final int weight;

  Step(int weight) {
    this.weight = weight;
  }

  String title() {
    return name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }
}
