package io.quorate.consensus.raft;

import io.quorate.consensus.raft.admin.GroupOperations;
import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.core.CoreOptions;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.node.RaftDriver;
import io.quorate.consensus.raft.node.RaftGroupHost;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.storage.StorageException;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;

/**
 * All Raft groups of one node: they share its log, its connections and its threads.
 *
 * <pre>{@code
 * Raft raft = Raft.open(environment);
 * RaftNode<Long, Long, Counter> counter = raft.group("counter")
 *     .members(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"))
 *     .open(new Counter(), Codec.LONG, Codec.LONG);
 * CompletableFuture<Long> sum = counter.submit(5L);
 * CompletableFuture<Long> value = counter.read(Counter::value, Read.LINEARIZABLE);
 * }</pre>
 *
 * <p>Safe for use by many threads.
 */
public final class Raft implements Lifecycle {
  private final RaftGroupHost host;

  private Raft(RaftGroupHost host) {
    this.host = host;
  }

  /** The node's one; if it is not open yet, it opens with {@link RaftOptions#defaults}. */
  public static Raft open(Environment environment) {
    return new Raft(RaftGroupHost.open(environment, Optional.empty()));
  }

  /**
   * Opens the node's log; returns at once. Groups may be started before {@link #ready}. A node has
   * one log: opening it again returns the same object, and one {@link #close} closes it for all
   * callers. It ends with its environment at the latest.
   *
   * @throws IllegalStateException if it is open with other options
   */
  public static Raft open(Environment environment, RaftOptions options) {
    return new Raft(RaftGroupHost.open(environment, Optional.of(options)));
  }

  /**
   * Completes when the log is open; fails with {@link StorageException} if it is another node's,
   * damaged and not to be {@linkplain RaftOptions#repair repaired}, of a newer format, or in use.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return host.opened();
  }

  /**
   * Begins to describe the group called {@code name}.
   *
   * @param name 1 to 64 of the characters {@code a-z A-Z 0-9 . _ -}, the first a letter or digit
   */
  public GroupBuilder group(String name) {
    return new GroupBuilder(Text.requireName("group", name));
  }

  /**
   * Deletes the data of the group {@code name} on this node: log, snapshots and state. The group
   * must be closed here. To delete a store, close it on all nodes, then call this on each of them.
   * To delete one replica of a group that others still use, remove this node from its members
   * first; if the group is opened here again, this node has no vote until it has caught up.
   *
   * @return completes when the data is gone; if it fails, call this again
   * @throws IllegalStateException if the group is open on this node
   */
  public CompletableFuture<Void> delete(String name) {
    return host.delete(Text.requireName("group", name));
  }

  /** The names of the groups that have data on this node, open or not. */
  public CompletableFuture<SortedSet<String>> stored() {
    return host.stored();
  }

  /** The node. */
  public NodeId self() {
    return host.self();
  }

  /** The settings with which this node's groups run. */
  public RaftOptions options() {
    return host.options();
  }

  /** The environment of this node. */
  public Environment environment() {
    return host.environment();
  }

  /** The number of resting groups, as in the gauge {@code raft_resting_groups}. */
  int restingGroups() {
    return host.restingGroups();
  }

  /** {@inheritDoc} Only a failure of the log counts, and not that of a single group. */
  @Override
  public CompletableFuture<Void> ended() {
    return host.outcome();
  }

  /**
   * Stops all groups: those led here are given up to others, what is pending fails, then the log is
   * closed. Returns at once. May be called twice.
   */
  @Override
  public void close() {
    host.close();
  }

  /** Defines the initial members of a group, and how this node takes part. */
  public final class GroupBuilder {
    private final String name;
    private Collection<NodeId> members = List.of();
    private int priority = CoreOptions.MAX_PRIORITY;

    private GroupBuilder(String name) {
      this.name = name;
    }

    /**
     * The voters that the group begins with; the same on each of them. A node that is to be added
     * later names none. Without effect once the group has a log. In a {@code Cluster}, name no
     * members, and pass the group to {@code Cluster.follow} instead.
     */
    public GroupBuilder members(NodeId... voters) {
      return members(List.of(voters));
    }

    /** As {@link #members(NodeId...)}. */
    public GroupBuilder members(Collection<NodeId> voters) {
      members = List.copyOf(voters);
      return this;
    }

    /**
     * Sets the priority of this node as a leader.
     *
     * @param priority 0 to 10; lower ones campaign later, 0 never does; 10 unless set
     */
    public GroupBuilder priority(int priority) {
      if (priority < 0 || priority > CoreOptions.MAX_PRIORITY) {
        throw new IllegalArgumentException("priority must be 0 to 10, was " + priority);
      }
      this.priority = priority;
      return this;
    }

    /**
     * Opens this node's replica of the group. Returns at once; recovery continues in the
     * background.
     *
     * @param machine this node's replica, in the state that every group begins with
     * @throws IllegalStateException if this node takes part already, or is closed
     */
    public <C, R, M extends StateMachine<C, R>> RaftNode<C, R, M> open(
        M machine, Codec<C> commands, Codec<R> results) {
      LocalGroupConfig<C, R> group =
          new LocalGroupConfig<>(
              name,
              ClientService.idOf(name),
              Electorate.of(members),
              priority,
              Objects.requireNonNull(machine, "machine"),
              EvolvingCodec.forValues(Objects.requireNonNull(commands, "commands")),
              EvolvingCodec.forValues(Objects.requireNonNull(results, "results")));
      PeerAuthorizer.of(host.environment()).admit(members);
      RaftDriver<C, R> driver = host.start(group);
      RaftNode<C, R, M> node = new RaftNode<>(host, driver, machine);
      GroupOperations.register(node, node::changeMembers, driver.inspection(), host.environment());
      return node;
    }
  }
}
