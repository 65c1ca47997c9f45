package io.quorate.core.catalog;

/**
 * The lifecycle state of an entry in the {@link Catalog}.
 *
 * @since 0.2.0
 */
public enum Phase {
  /** The component is declared, but has not been ready on any node. */
  CREATING,
  /** The component exists, even if no node has it open. */
  ACTIVE,
  /** The job has finished. */
  SUCCEEDED,
  /** The job has ended with an error. */
  FAILED,
  /** The component was dropped, and some members have not deleted its files yet. */
  DROPPING,
  /** All members have deleted the files. The name can be used again. */
  DROPPED;

  /** Returns whether this is {@link #DROPPING} or {@link #DROPPED}. */
  public boolean isDropped() {
    return this == DROPPING || this == DROPPED;
  }
}
