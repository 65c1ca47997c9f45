package io.quorate.examples.conditions;

import java.util.Optional;
import java.util.OptionalInt;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * The ordinary use of one component through its public API. A workload records the operations that
 * were acknowledged, and reports violations to {@link Cluster#requireSafe}. The nested interfaces
 * are optional abilities that some conditions and checks need.
 */
abstract class Workload {
  final Cluster cluster;

  Workload(Cluster cluster) {
    this.cluster = cluster;
  }

  /** Starts the nodes, and performs the steps that an application performs once. */
  abstract void start();

  /** Begins an operation. Numbers increase, and the previous operation has ended. */
  abstract CompletableFuture<?> operate(int number);

  /** Compares the state of the component with the acknowledged operations. All nodes are up. */
  abstract void verify();

  /** The cost of one operation; empty if an operation mainly waits for a time of day or a quota. */
  abstract Optional<Cost> cost();

  /** Makes the less frequent calls that are sensitive to {@code condition}. All nodes are up. */
  void probe(Condition condition) {}

  /** Returns whether operations can succeed while {@link Cluster#victim} is unavailable. */
  boolean survivesOutage() {
    return true;
  }

  /** Returns whether ordinary operations write to the disks of the members. */
  boolean writesToDisk() {
    return true;
  }

  /** The number of jobs that ran again so far; empty if the component runs no jobs. */
  OptionalInt repeatedJobs() {
    return OptionalInt.empty();
  }

  /** A number that each election raises; 0 if the component shows none. */
  long term() {
    return 0;
  }

  /** Returns incompressible bytes that depend only on the arguments. */
  static byte[] payload(long seed, int size) {
    byte[] bytes = new byte[size];
    new SplittableRandom(seed).nextBytes(bytes);
    return bytes;
  }

  /** A workload with a bulk transfer. */
  interface Bulk {
    /** Prepares a transfer and begins it. */
    Transfer beginTransfer();
  }

  /**
   * A bulk transfer in progress.
   *
   * @param bytes the data that must pass the link of one node
   * @param arrived tests whether all data has arrived; called repeatedly
   */
  record Transfer(long bytes, Supplier<CompletableFuture<Boolean>> arrived) {}

  /** A source of large writes. */
  interface Storing {
    int itemBytes();

    /** Stores an item. Items are numbered from 0, and a failed item is stored again. */
    CompletableFuture<?> store(int item);

    /** The items a second for which {@link Load} sizes the links. */
    default double capacity() {
      return 8;
    }
  }

  /** A workload that can fill a disk and delete data. */
  interface Filling extends Storing {
    /** Deletes the items below {@code count} whose numbers are not multiples of ten. */
    void deleteNineTenths(int count);
  }

  /** A workload with a setting or a backup to which an operator can return. */
  interface Reversible {
    /** Raises a setting or takes a backup, runs {@code work}, and returns to the earlier state. */
    void goBack(Runnable work);
  }
}
