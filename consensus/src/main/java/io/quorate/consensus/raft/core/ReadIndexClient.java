package io.quorate.consensus.raft.core;

import io.quorate.consensus.raft.core.Effect.ReadFailed;
import io.quorate.consensus.raft.core.Effect.ReadReady;
import io.quorate.consensus.raft.core.Message.ReadIndex;
import io.quorate.consensus.raft.core.Message.ReadIndexReply;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Requests read indexes from the leader for the reads of this node, and tracks the pending
 * requests.
 */
public final class ReadIndexClient {
  /** In election time-outs. */
  private static final int MAX_PATIENCE = 8;

  private final RaftCoreState state;
  private final long firstId;

  /** The time at which each request was sent, by the id that the leader sees. */
  private final SortedMap<Long, Long> askedNanos = new TreeMap<>();

  /**
   * The time after which a request counts as lost. It grows while no request is answered, since the
   * leader may just be far away.
   */
  private long patienceNanos;

  /** {@code firstId} distinguishes these requests from those of an earlier run of this node. */
  ReadIndexClient(RaftCoreState state, long firstId) {
    this.state = state;
    this.firstId = firstId;
    this.patienceNanos = state.options.electionTimeoutNanos();
  }

  boolean isEmpty() {
    return askedNanos.isEmpty();
  }

  /** Asks the leader, or fails the read if there is none. */
  void ask(long id) {
    if (state.leader == null) {
      state.out.add(new ReadFailed(id));
      return;
    }
    long unique = firstId + id;
    askedNanos.put(unique, state.nowNanos);
    state.out.sendNow(state.leader, new ReadIndex(state.term, unique));
  }

  void answered(ReadIndexReply reply) {
    Long asked = askedNanos.remove(reply.id());
    if (asked != null) {
      patienceNanos = Math.max(state.options.electionTimeoutNanos(), 2 * (state.nowNanos - asked));
      long id = reply.id() - firstId;
      state.out.add(reply.known() ? new ReadReady(id, reply.index()) : new ReadFailed(id));
    }
  }

  /** Fails the reads whose requests have timed out. */
  void expire() {
    boolean late =
        askedNanos
            .entrySet()
            .removeIf(
                asked -> {
                  boolean lost = state.nowNanos - asked.getValue() > patienceNanos;
                  if (lost) {
                    state.out.add(new ReadFailed(asked.getKey() - firstId));
                  }
                  return lost;
                });
    if (late) {
      patienceNanos =
          Math.min(2 * patienceNanos, MAX_PATIENCE * state.options.electionTimeoutNanos());
    }
  }

  void failAll() {
    askedNanos.keySet().forEach(id -> state.out.add(new ReadFailed(id - firstId)));
    askedNanos.clear();
  }
}
