package io.quorate.core.catalog;

import io.quorate.core.NodeId;
import java.util.Collections;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The nodes and the components on which a cluster has agreed. A component has an entry from its
 * first opening, even while no node has it open. Immutable.
 *
 * <p>The holders of an entry are the nodes that may have its files. Every member holds the quorum,
 * eventual and sharded stores, and the tables of ended jobs. A checkpoint store is held by the
 * nodes whose application has opened it, and a job keeps its checkpoints there if they are at least
 * two. The other members are standbys, which get files only to replace a holder or to provide a
 * further copy.
 *
 * <p>A store that the nodes open for an application that has left it closed keeps its last options.
 * {@code doctor} names each closed component that the nodes cannot open, except for stores that
 * were never written.
 *
 * @param revision the log index at which the catalog was read
 * @param members the present nodes, and the nodes that were removed most recently
 * @since 0.2.0
 */
public record Catalog(
    long revision, SortedMap<NodeId, Member> members, SortedMap<ComponentId, Entry> entries) {
  /** The catalog of a node that has not read one. */
  public static final Catalog EMPTY = new Catalog(0, new TreeMap<>(), new TreeMap<>());

  public Catalog {
    members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
    entries = Collections.unmodifiableSortedMap(new TreeMap<>(entries));
  }

  /**
   * A node, with the receipts of its removal.
   *
   * @param handedOff the components whose data on this node has reached other nodes
   * @param lost the components of which this node may have the only copy of some writes, each with
   *     the reason
   */
  public record Member(
      State state, SortedSet<ComponentId> handedOff, SortedMap<ComponentId, String> lost) {
    /** The membership of a node. */
    public enum State {
      /** The node is listed, and the components are moving data to it. */
      JOINING,
      /** The components use the node. */
      ACTIVE,
      /** The node is no longer listed, and the components are moving data away from it. */
      LEAVING,
      /** Each entry that the node held is handed off or recorded as lost. */
      REMOVED
    }

    public Member {
      Objects.requireNonNull(state, "state");
      handedOff = Collections.unmodifiableSortedSet(new TreeSet<>(handedOff));
      lost = Collections.unmodifiableSortedMap(new TreeMap<>(lost));
    }
  }

  /**
   * A store, state machine or job.
   *
   * @param generation begins at 1, and increases when a dropped name is used again
   * @param holders the nodes that may have files of this generation
   */
  public record Entry(long generation, Spec spec, Phase phase, SortedSet<NodeId> holders) {
    public Entry {
      if (generation < 1) {
        throw new IllegalArgumentException("generation must be at least 1, was " + generation);
      }
      Objects.requireNonNull(spec, "spec");
      Objects.requireNonNull(phase, "phase");
      holders = Collections.unmodifiableSortedSet(new TreeSet<>(holders));
    }

    /**
     * Returns whether the holders may have acknowledged writes. A Raft group has none until it has
     * been bootstrapped.
     */
    public boolean holdsData() {
      return !phase.isDropped()
          && (spec.data() == Spec.Data.LOCAL
              || spec.data() == Spec.Data.CONSENSUS && phase != Phase.CREATING);
    }
  }
}
