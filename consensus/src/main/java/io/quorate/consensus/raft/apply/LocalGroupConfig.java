package io.quorate.consensus.raft.apply;

import io.quorate.consensus.raft.ShrinkableStateMachine;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.Codec;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/** The configuration of a group on this node. */
public record LocalGroupConfig<C, R>(
    String name,
    long id,
    Electorate members,
    int priority,
    StateMachine<C, R> machine,
    Codec<C> commands,
    Codec<R> results) {
  /** Returns whether the state machine belongs to this library, and may run on an event loop. */
  public boolean isOwn() {
    return machine instanceof InternalStateMachine;
  }

  /** Returns whether the state machine identifies the commands that free space. */
  public boolean isShrinkable() {
    return machine instanceof ShrinkableStateMachine;
  }

  /** Returns whether {@code command} does not increase the size of the state. */
  public boolean frees(C command) {
    return machine instanceof ShrinkableStateMachine<C, R> shrinkable && shrinkable.frees(command);
  }

  /** Throws if the state machine cannot decode {@code command}. May call the codec of a user. */
  public void checkCommand(ByteReader command) {
    if (machine instanceof InternalStateMachine<C, R> own) {
      own.checkCommand(command);
    } else {
      commands.read(command);
    }
  }

  /** The executor that applies commands. */
  public Executor executor(Executor applyLoop, Executor callbacks) {
    return machine instanceof InternalStateMachine<C, R> own
        ? own.executor().orElse(applyLoop)
        : callbacks;
  }

  /** Tells the state machine that it is no longer used. */
  public void end(Executor applyLoop) {
    if (machine instanceof InternalStateMachine<C, R> own) {
      try {
        own.executor().orElse(applyLoop).execute(own::ended);
      } catch (RejectedExecutionException e) {
        // The environment has closed, and with it all files.
        return;
      }
    }
  }

  /** Returns whether any thread may read the state, since that does not block. */
  public boolean readAnywhere() {
    return !(machine instanceof InternalStateMachine<C, R> own) || !own.readsBlock();
  }

  /** The size by which the log may grow before a snapshot, at most {@code configured}. */
  public long snapshotLogBytes(long configured) {
    return machine instanceof InternalStateMachine<C, R> own
        ? own.snapshotLogBytes(configured)
        : configured;
  }

  /** Returns whether the group may stop its heartbeats while it is idle. */
  public boolean mayRest() {
    return !(machine instanceof InternalStateMachine<C, R> own) || own.mayRest();
  }
}
