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
  /** Several machines lose their disks: the initial members, a zone, or a majority. */
  DISASTER(2),
  BURST(3),

  // Operations.
  ADD(3),
  REPLACE(2),
  REMOVE(2),
  REPLACE_INITIAL_MEMBERS(1),
  ROLLING_RESTART(1),
  /** A rolling restart that gives each node an empty disk, as soon as {@code can-stop} agrees. */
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
  CANCELLED_COMMAND(1),

  // Faults that are aimed at the application's work.
  /** A node is paused for longer than its lease, just after it has acquired a lock. */
  PAUSED_HOLDER(0, 25),
  /** Nodes are killed just after they have received a message or answered a request. */
  CRASH_AT_WORK(0, 30),
  /** The wall clocks advance by a day before the first request, so that daily jobs are due. */
  NEXT_DAY(0, 40),

  // Conditions that last through the next operation.
  /** One sync fails on a node that has been cut off, and so has writes that others lack. */
  FAILED_SYNC(0, 10),
  /** One of at least three machines is gone for good. */
  DEAD_MINORITY(0, 15),
  /**
   * The data {@linkplain Application#grow grows} and the links are slow, so operations take long.
   */
  LARGE_DATA(0, 15),
  /** The data {@linkplain Application#grow grows} until the disks are full. */
  FILLED_DISKS(0, 10),
  /** The nodes restart without their {@linkplain Application#openOptional optional stores}. */
  UNOPENED_STORES(0, 15),

  // Further operations and mistakes.
  /**
   * While some initial members are down, copies of their directories run with the settings of
   * another site.
   */
  STAGING_COPY(0, 10),
  /** An {@linkplain Application#abandonOptional optional store} is dropped, and opened again. */
  DROP(0, 10),
  /**
   * One call to a disk does not return for a minute.
   *
   * @since 0.2.0
   */
  HUNG_DISK(0, 10),
  /**
   * While the optional stores are closed, up to three machines are stopped and replaced in turn.
   *
   * @since 0.2.0
   */
  RENEWED_MACHINES(0, 10),
  /**
   * A node takes writes while it is cut off, and gets an empty disk as soon as {@code can-stop}
   * agrees.
   *
   * @since 0.2.0
   */
  NEW_DISK_AFTER_PARTITION(0, 10),
  /**
   * One of at least five machines returns to a snapshot from before deletions that the other
   * machines have purged.
   *
   * @since 0.4.0
   */
  OLD_SNAPSHOT(0, 10),
  /**
   * At least three machines stop in order, one after another, while the rest take requests. The
   * last one loses its disk instead, and the others start again.
   *
   * @since 0.5.0
   */
  ORDERLY_STOPS(0, 8),
  /**
   * The cluster begins with one node, and first grows to three, four or five. {@link
   * #ORDERLY_STOPS} follow.
   *
   * @since 0.5.0
   */
  GROWTH(0, 10);

  /** The relative frequency. */
  final int weight;

  /** The share of lives that have this step in addition to those drawn by weight. */
  final int percent;

  Step(int weight) {
    this(weight, 0);
  }

  Step(int weight, int percent) {
    this.weight = weight;
    this.percent = percent;
  }

  String title() {
    return name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }
}
