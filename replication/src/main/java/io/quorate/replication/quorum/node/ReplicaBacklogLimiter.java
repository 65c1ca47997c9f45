package io.quorate.replication.quorum.node;

import io.quorate.replication.quorum.core.QuorumMessage;

/**
 * Limits the memory of the requests that wait for a replica's disk. Reads and writes have separate
 * limits, so that waiting writes do not exclude reads. Not thread-safe.
 */
final class ReplicaBacklogLimiter {
  private static final long MAX_WRITE_BYTES = 32 << 20;
  private static final long MAX_READ_BYTES = 16 << 20;

  /** Hints are refused earlier, so that those of many senders leave room for other writes. */
  private static final long MAX_HINT_BYTES = 24 << 20;

  /** The estimated memory of a request and its callbacks, without key and value. */
  private static final int REQUEST_BYTES = 200;

  private long writeBytes;
  private long readBytes;
  private boolean diskFailed;

  /** Counts a request until {@link #remove}; returns false, and counts nothing, at the limit. */
  boolean add(QuorumMessage.Request request) {
    boolean isFull =
        request instanceof QuorumMessage.Write
            ? writeBytes
                >= (HintSender.isHint(request.operation()) ? MAX_HINT_BYTES : MAX_WRITE_BYTES)
            : readBytes >= MAX_READ_BYTES;
    if (isFull && !diskFailed) {
      return false;
    }
    count(request, 1);
    return true;
  }

  void remove(QuorumMessage.Request request) {
    count(request, -1);
  }

  /** Lifts the limits: a failed store drops its waiting requests, and lets no new ones wait. */
  void diskFailed() {
    diskFailed = true;
  }

  private void count(QuorumMessage.Request request, long sign) {
    int bytes = REQUEST_BYTES + request.key().bytes().length;
    if (request instanceof QuorumMessage.Write write) {
      writeBytes += sign * (bytes + write.cell().value().length);
    } else {
      readBytes += sign * bytes;
    }
  }
}
