package io.quorate.consensus.raft.core;

import io.quorate.consensus.raft.core.Effect.ReadFailed;
import io.quorate.consensus.raft.core.Effect.ReadReady;
import io.quorate.consensus.raft.core.Message.ReadIndex;
import io.quorate.consensus.raft.core.Message.ReadIndexReply;
import java.util.Iterator;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Requests read indexes from the leader for the reads of this node, and tracks the pending
 * requests. A repeated request keeps its id, so that a late answer still confirms the read.
 *
 * <p>The answer to any copy of a request counts, since every copy was sent after the read began.
 */
public final class ReadIndexClient {
  /** In election time-outs. */
  private static final int MAX_WAIT_TIMEOUTS = 8;

  /** In election time-outs. The core does not learn that a reader has stopped waiting. */
  private static final int MAX_AGE = 32;

  /** The times at which a request was sent first and last. */
  private record Request(long firstNanos, long lastNanos) {}

  private final RaftCoreState state;
  private final long firstId;

  /** The pending requests, by the id that the leader sees. */
  private final SortedMap<Long, Request> requests = new TreeMap<>();

  /**
   * The time after which a request is sent again. It grows while no request is answered, since the
   * leader may just be far away.
   */
  private long maxWaitNanos;

  /** {@code firstId} distinguishes these requests from those of an earlier run of this node. */
  ReadIndexClient(RaftCoreState state, long firstId) {
    this.state = state;
    this.firstId = firstId;
    this.maxWaitNanos = state.options.electionTimeoutNanos();
  }

  boolean isEmpty() {
    return requests.isEmpty();
  }

  /** Asks the leader, or fails the read if there is none. */
  void ask(long id) {
    if (state.leader == null) {
      state.out.add(new ReadFailed(id));
      return;
    }
    long unique = firstId + id;
    requests.put(unique, new Request(state.nowNanos, state.nowNanos));
    state.out.sendNow(state.leader, new ReadIndex(state.term, unique));
  }

  void answered(ReadIndexReply reply) {
    Request asked = requests.remove(reply.id());
    if (asked != null) {
      setTimeout(2 * (state.nowNanos - asked.firstNanos));
      long id = reply.id() - firstId;
      state.out.add(reply.known() ? new ReadReady(id, reply.index()) : new ReadFailed(id));
    }
  }

  /** Repeats the overdue requests, and fails the reads whose requests are too old. */
  void expire() {
    boolean late = false;
    long maxAgeNanos = MAX_AGE * state.options.electionTimeoutNanos();
    Iterator<Map.Entry<Long, Request>> pending = requests.entrySet().iterator();
    while (pending.hasNext()) {
      Map.Entry<Long, Request> next = pending.next();
      Request request = next.getValue();
      if (state.leader == null || state.nowNanos - request.firstNanos > maxAgeNanos) {
        state.out.add(new ReadFailed(next.getKey() - firstId));
        pending.remove();
      } else if (state.nowNanos - request.lastNanos > maxWaitNanos) {
        late = true;
        next.setValue(new Request(request.firstNanos, state.nowNanos));
        state.out.sendNow(state.leader, new ReadIndex(state.term, next.getKey()));
      }
    }
    if (late) {
      setTimeout(2 * maxWaitNanos);
    }
  }

  private void setTimeout(long nanos) {
    long timeoutNanos = state.options.electionTimeoutNanos();
    maxWaitNanos = Math.max(timeoutNanos, Math.min(nanos, MAX_WAIT_TIMEOUTS * timeoutNanos));
  }

  void failAll() {
    requests.keySet().forEach(id -> state.out.add(new ReadFailed(id - firstId)));
    requests.clear();
  }
}
