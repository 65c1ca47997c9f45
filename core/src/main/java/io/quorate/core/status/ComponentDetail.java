package io.quorate.core.status;

import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import java.util.List;
import java.util.Optional;

/** The part of a {@link ComponentStatus} that depends on the kind of the component. */
public sealed interface ComponentDetail {
  /** The kind has no details, or the component has not reported them. */
  record None() implements ComponentDetail {}

  /**
   * A replica of a Raft group.
   *
   * @param outgoing the former voters during a joint configuration
   * @param listed true if the group follows the membership
   * @param driver empty unless the replica runs
   */
  record Replica(
      String role,
      Optional<String> leader,
      long term,
      long commitIndex,
      long appliedIndex,
      long lastIndex,
      List<String> voters,
      List<String> outgoing,
      boolean listed,
      Optional<Driver> driver)
      implements ComponentDetail {
    /** Stands for a missing report: such a replica neither leads nor votes. */
    static final Replica UNKNOWN =
        new Replica(
            "", Optional.empty(), 0, 0, 0, 0, List.of(), List.of(), false, Optional.empty());

    boolean leads() {
      return role.equals("leader");
    }

    long lastTerm() {
      return driver.map(Driver::lastTerm).orElse(0L);
    }

    Optional<String> obstacle() {
      return driver.flatMap(Driver::obstacle);
    }
  }

  /**
   * The inner state of a running {@link Replica}.
   *
   * @param obstacle the reason why the replica cannot lead
   */
  record Driver(
      boolean votes,
      long largestLag,
      long diskWaitMillis,
      long lastTerm,
      Optional<String> obstacle) {}

  /**
   * A replica of a quorum store.
   *
   * @param fixed true if the placement cannot change
   * @param partners the nodes that share keys with this node
   */
  record Quorum(
      boolean fixed,
      List<String> partners,
      boolean moving,
      boolean receiving,
      boolean lacksSources,
      long keys,
      long hints)
      implements ComponentDetail {}

  /** A replica of an eventually consistent store. */
  record Eventual(long keys) implements ComponentDetail {}

  /** A sharded store whose layout is known. */
  record Shards(long shards, long replicas) implements ComponentDetail {}

  /**
   * One node's request to a training job.
   *
   * @param left true if the node has closed the job before it had an outcome
   * @param awaitedRun the later run that the node requests
   * @param requestedAfter the attempt that the node requests to change or to retry
   * @param requestedArguments equal on all nodes that request the same change
   * @param request the request as operators see it; empty if there is none
   */
  record Training(
      boolean left,
      Optional<Long> awaitedRun,
      Optional<Long> requestedAfter,
      String requestedArguments,
      String request)
      implements ComponentDetail {}

  /**
   * The membership.
   *
   * @param problem the progress or the obstacle of a reconfiguration; may be empty
   */
  record Membership(boolean changing, String problem, List<String> followers)
      implements ComponentDetail {}

  /** The last runs of daily jobs on one node. */
  record DailyJobs(List<Run> runs) implements ComponentDetail {}

  /** A finished run of a daily job. */
  record Run(String job, long endedMillis, boolean failed) {}

  /** The data directory of a node. */
  record Directory(String path) implements ComponentDetail {}

  /**
   * A node as a part of its cluster.
   *
   * @param lacksPeers true for the only initial member, if its settings name no other node
   * @param opened the components that this node has handed to the cluster
   * @param awaited the components whose data this node has not had since it opened them
   * @param pending new components that cannot begin until other nodes open them
   * @param catalog this node's copy, with only those members that have losses
   */
  record Cluster(
      Standing standing,
      List<String> initialMembers,
      boolean lacksPeers,
      List<ComponentId> opened,
      List<ComponentId> awaited,
      List<ComponentId> pending,
      Catalog catalog,
      Reads reads,
      Closed closed)
      implements ComponentDetail {
    /** Creates the details of a node whose reads succeed, and that has no closed entries. */
    public Cluster(
        Standing standing,
        List<String> initialMembers,
        List<ComponentId> opened,
        List<ComponentId> awaited,
        List<ComponentId> pending,
        Catalog catalog) {
      this(
          standing,
          initialMembers,
          false,
          opened,
          awaited,
          pending,
          catalog,
          Reads.ANSWERED,
          Closed.NONE);
    }
  }

  /**
   * The linearizable reads with which a node tries its own service.
   *
   * @param unanswered true if the last read has not succeeded yet
   * @param failure present if reads have failed for some seconds while another node serves
   */
  record Reads(boolean unanswered, Optional<String> failure) {
    public static final Reads ANSWERED = new Reads(false, Optional.empty());
  }

  /**
   * The entries of the catalog that the application has not opened on a node.
   *
   * @param kinds the kinds of stores that the node can open without the application
   * @param maintained the stores that the node has opened itself
   * @param awaited the stores that the node is about to open, or has opened a short time ago; the
   *     cluster itself stands for a catalog that the node has not read yet
   * @param retired the entries that the node holds, and that have stayed closed for a while
   * @param empty the closed stores of which the node has no write
   */
  record Closed(
      List<String> kinds,
      List<ComponentId> maintained,
      List<ComponentId> awaited,
      List<ComponentId> retired,
      List<ComponentId> empty) {
    public static final Closed NONE =
        new Closed(List.of(), List.of(), List.of(), List.of(), List.of());
  }

  /** The relation of a node to its cluster. */
  enum Standing {
    /** The node has not been a member since its start. */
    JOINING,
    MEMBER,
    /** The node has known no leader of the coordination group for longer than an election takes. */
    CUT_OFF,
    /** The node is no longer listed, and its stores may refuse requests. */
    LEAVING,
    REMOVED,
    CLOSING,
    /** The report names no standing that this release knows. */
    UNKNOWN
  }

  /** Replicated topics, with the grants that readers lack for their consumer groups. */
  record Topics(List<String> missingGrants) implements ComponentDetail {}
}
