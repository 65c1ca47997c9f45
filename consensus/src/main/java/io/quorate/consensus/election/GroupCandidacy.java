package io.quorate.consensus.election;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.ListenerRegistry;
import io.quorate.core.codec.Codec;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.Collection;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** An election with its own group: the leader of the group is elected. */
final class GroupCandidacy implements Candidacy {
  private static final int LOOKS_PER_LEASE = 8;

  private final NodeId self;
  private final RaftNode<byte[], byte[], EmptyStateMachine> node;
  private final EmptyStateMachine machine;
  private final Scope scope;
  private final CandidacyLifecycle lifecycle;
  private final long leaseNanos;

  /** Guarded by this, as is the last state sent to listeners. */
  private final LeaderTenure tenure;

  private final ListenerRegistry<OptionalLong> listeners;
  private OptionalLong told = OptionalLong.empty();

  /** The group closes a moment later. */
  private volatile boolean closed;

  /** True if {@link #look} is scheduled; owned by the group's loop. */
  private boolean looking;

  private GroupCandidacy(
      NodeId self,
      RaftNode<byte[], byte[], EmptyStateMachine> node,
      EmptyStateMachine machine,
      Duration lease) {
    this.self = self;
    this.node = node;
    this.machine = machine;
    this.scope =
        new Scope(machine.replica().loop(), machine.replica().environment().clock(), "election");
    this.leaseNanos = lease.toNanos();
    this.tenure = new LeaderTenure(leaseNanos);
    this.lifecycle = new CandidacyLifecycle(machine.replica().environment());
    this.listeners = ListenerRegistry.ofUrgentState(machine.replica().environment(), "election");
  }

  static GroupCandidacy join(Raft raft, String name, Collection<NodeId> members, Duration lease) {
    EmptyStateMachine machine = new EmptyStateMachine(lease.isZero());
    GroupCandidacy seat =
        new GroupCandidacy(
            raft.self(),
            raft.group(name).members(members).open(machine, Codec.BYTES, Codec.BYTES),
            machine,
            lease);
    machine.replica().follow(seat::changed);
    return seat;
  }

  @Override
  public Optional<NodeId> leader() {
    return node.status().leader();
  }

  @Override
  public OptionalLong token() {
    if (closed) {
      return OptionalLong.empty();
    }
    if (leaseNanos == 0) {
      RaftStatus now = node.status();
      return now.role() == Role.LEADER ? OptionalLong.of(now.term()) : OptionalLong.empty();
    }
    synchronized (this) {
      return tenure.token(nowNanos());
    }
  }

  @Override
  public CompletableFuture<Long> confirm() {
    OptionalLong before = token();
    if (before.isEmpty()) {
      return CompletableFuture.failedFuture(new RefusedException(self + " is not the leader"));
    }
    return node.read(nothing -> token(), Read.LINEARIZABLE)
        .thenApply(after -> {
          if (!after.equals(before)) {
            throw new RefusedException(self + " is no longer the leader");
          }
          return before.getAsLong();
        });
  }

  @Override
  public Registration listen(Consumer<? super OptionalLong> listener) {
    synchronized (this) {
      return listeners.add(listener, told);
    }
  }

  @Override
  public CompletableFuture<Void> resign() {
    return node.resign();
  }

  @Override
  public RaftNode<?, ?, ?> node() {
    return node;
  }

  @Override
  public CandidacyLifecycle participation() {
    return lifecycle;
  }

  @Override
  public void close() {
    closed = true;
    node.close();
  }

  /** Called on the group's loop. */
  private void changed(RaftStatus status) {
    synchronized (this) {
      if (status.role() == Role.LEADER) {
        tenure.leads(status.term(), machine.replica().confirmedNanos(), nowNanos());
      } else {
        tenure.follows();
      }
      OptionalLong token = tenure.token(nowNanos());
      if (!token.equals(told)) {
        told = token;
        listeners.tell(token);
      }
    }
    node.failure().ifPresent(lifecycle::stop);
    status.leader().ifPresent(leader -> lifecycle.begin());
    if (status.role() == Role.LEADER && leaseNanos > 0 && !looking) {
      looking = true;
      // Once the environment has closed, the tenure ends by the clock, see token.
      scope.schedule(leaseNanos / LOOKS_PER_LEASE, this::look);
    }
  }

  /** Checks the clock while this node leads, since its tenure begins and ends by time. */
  private void look() {
    looking = false;
    changed(node.status());
  }

  private long nowNanos() {
    return machine.replica().environment().clock().monotonicNanos();
  }
}
