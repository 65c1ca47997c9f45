package io.quorate.consensus.raft.client;

import io.quorate.consensus.replica.KeyedCommand;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Ends the commands that a later deletion of their key has overtaken. A leader without room accepts
 * deletions out of turn, so a repetition would revive the key. Owned by the group's loop.
 */
final class OvertakenCommandFilter<R> {
  private final Codec<?> codec;

  /** The deletions behind the oldest pending command, in the order of their sequence numbers. */
  private final Deque<PendingCommand<R>> deletions = new ArrayDeque<>();

  OvertakenCommandFilter(Codec<?> codec) {
    this.codec = codec;
  }

  /** Adds a {@link KeyedCommand} that a leader may accept out of turn. */
  void add(PendingCommand<R> deletion) {
    deletions.add(deletion);
  }

  /** Drops the deletions that no pending command precedes. */
  void dropThrough(long lowestPending) {
    while (!deletions.isEmpty() && deletions.peek().sequence <= lowestPending) {
      deletions.remove();
    }
  }

  /** Fails each overtaken command among {@code waiting}. */
  void failOvertaken(List<PendingCommand<R>> waiting) {
    Map<byte[], Long> newestDeletions = new TreeMap<>(Arrays::compareUnsigned);
    Map<byte[], Long> newestEnded = new TreeMap<>(Arrays::compareUnsigned);
    for (PendingCommand<R> deletion : deletions) {
      if (deletion.mayHaveTakenEffect()) {
        keysOf(deletion).forEach(key -> newestDeletions.put(key, deletion.sequence));
        if (deletion.isDone()) {
          keysOf(deletion).forEach(key -> newestEnded.put(key, deletion.sequence));
        }
      }
    }
    if (newestDeletions.isEmpty()) {
      return;
    }
    for (PendingCommand<R> command : waiting) {
      // An unanswered attempt has usually reached the log before an unanswered deletion.
      Map<byte[], Long> later =
          command.wasRefused && !command.uncertain ? newestDeletions : newestEnded;
      if (keysOf(command).stream()
          .anyMatch(key -> later.getOrDefault(key, 0L) > command.sequence)) {
        command.ended(
            command.wasRefused
                ? command.refusal
                : new RefusedException("a later deletion of the key came first"));
      }
    }
  }

  private List<byte[]> keysOf(PendingCommand<R> command) {
    return codec.decode(command.command) instanceof KeyedCommand keyed
        ? keyed.writtenKeys()
        : List.of();
  }
}
