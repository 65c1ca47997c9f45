package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.store.state.ReleasedValue;
import io.quorate.consensus.store.state.StoreMachine;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * Forwards released locks to the wait queues of the leader. Any failure counts as a lock that was
 * not taken over: its holder then deletes the key, and learns the reason that way.
 *
 * @param group the id of the store's group
 */
record LockHandoverHandler(
    long group, RaftNode<?, ?, StoreMachine> node, PeerChannel channel, Scope scope) {
  /** After this time without an answer, the holder deletes the key itself. */
  static final Duration TIMEOUT = Duration.ofMillis(500);

  static byte[] request(int kind, long group, byte[] key, ReleasedValue released) {
    return released.write(StoreService.header(kind, group).block(key)).toByteArray();
  }

  static byte[] answer(boolean takenOver) {
    return new ByteWriter().bool(takenOver).toByteArray();
  }

  static boolean wasTakenOver(byte[] answer, Throwable failure) {
    return failure == null && new ByteReader(answer).bool();
  }

  /** Reports to {@code ended}, on any thread, whether the value is gone. Call this on the scope. */
  void handOver(byte[] key, ReleasedValue released, boolean mayPassOn, Consumer<Boolean> ended) {
    RaftStatus status = node.status();
    if (status.role() == Role.LEADER && status.logId() == released.logId()) {
      node.read(replica -> offer(replica, key, released, ended), Read.LOCAL)
          .whenComplete((offered, failure) -> {
            if (failure != null) {
              ended.accept(false);
            }
          });
    } else if (status.role() != Role.LEADER && mayPassOn && status.leader().isPresent()) {
      byte[] request = request(StoreService.RELEASED_PASSED_ON, group, key, released);
      channel
          .request(status.leader().get(), request, TIMEOUT)
          .whenComplete((answer, failure) -> ended.accept(wasTakenOver(answer, failure)));
    } else {
      ended.accept(false);
    }
  }

  private boolean offer(
      StoreMachine replica, byte[] key, ReleasedValue released, Consumer<Boolean> ended) {
    replica.waitQueues().handOver(key, released, ended, replica.records(), scope.nowNanos());
    return true;
  }
}
