package io.quorate.consensus.raft;

/**
 * A state machine that can recover from a full disk. Its node keeps enough space free for a
 * snapshot of half the state, and accepts only commands that free space while the rest of the disk
 * is full. Other commands are accepted again once half of the state is deleted, or earlier.
 *
 * @param <C> commands
 * @param <R> results
 */
public interface ShrinkableStateMachine<C, R> extends StateMachine<C, R> {
  /**
   * Returns whether {@code command} does not increase the size of the state, as for a deletion.
   * Called by any thread, including event loops: must be quick, and must not read the state.
   */
  boolean frees(C command);
}
