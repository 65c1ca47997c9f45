package io.quorate.replication.quorum.node;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.flow.Window;
import io.quorate.replication.quorum.core.QuorumMessage;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.LongPredicate;
import java.util.function.Supplier;

/**
 * Limits the bytes of writes that are on their way to each replica. Further writes wait here, where
 * they delay no other messages, and are dropped once their operation has ended. A write is not sent
 * again while its first copy waits or travels. Owned by the event loop.
 *
 * <p>Each piece of writes ends with a read that replicas of all releases refuse at once. That
 * refusal is the receipt for all earlier bytes, since a connection keeps their order.
 */
final class WriteQueues {
  /** Marks the numbers of receipts; those of operations and hints are smaller. */
  private static final long RECEIPT = 1L << 62;

  /** These bytes never wait, so that a busy machine is not mistaken for a narrow link. */
  private static final int FREE_BYTES = 256 << 10;

  private static final int MIN_PIECE_BYTES = 16 << 10;
  private static final int WRITE_BYTES = 48;
  private static final long PROBE_NANOS = 100_000_000;

  private final Clock clock;
  private final BiConsumer<NodeId, QuorumMessage.Request> link;
  private final LongPredicate isWanted;
  private final Supplier<Window> windows;
  private final Map<NodeId, Lane> lanes = new LinkedHashMap<>();
  private long lastReceipt = RECEIPT;

  /** A write that has joined a queue, which then had {@code queueBytes}. */
  private record Waiting(QuorumMessage.Write write, long sinceNanos, long queueBytes) {}

  private record Piece(long receipt, Window.Piece sent, List<Long> operations) {}

  /** {@code isWanted} tells whether the operation with a number still awaits answers. */
  WriteQueues(
      Clock clock,
      BiConsumer<NodeId, QuorumMessage.Request> link,
      LongPredicate isWanted,
      Supplier<Window> windows) {
    this.clock = clock;
    this.link = link;
    this.isWanted = isWanted;
    this.windows = windows;
  }

  void send(NodeId to, QuorumMessage.Write write) {
    lanes.computeIfAbsent(to, Lane::new).add(write);
  }

  /** The time for which a further write to {@code replica} is likely to wait; 0 if none waits. */
  long delayNanos(NodeId replica) {
    Lane lane = lanes.get(replica);
    return lane == null ? 0 : lane.delayNanos();
  }

  /** Takes {@code reply} if it is a receipt. */
  boolean received(NodeId from, QuorumMessage.Reply reply) {
    if (reply.operation() < RECEIPT) {
      return false;
    }
    Lane lane = lanes.get(from);
    if (lane != null) {
      lane.received(reply.operation());
    }
    return true;
  }

  /** Begins again with a new window: a former connection carries nothing any more. */
  void connected(NodeId replica) {
    Lane former = lanes.remove(replica);
    if (former != null) {
      former.queue.forEach(each -> send(replica, each.write));
    }
  }

  void retain(Collection<NodeId> replicas) {
    lanes.keySet().removeIf(replica -> !replicas.contains(replica));
  }

  private static int bytesOf(QuorumMessage.Write write) {
    return WRITE_BYTES + write.key().bytes().length + write.cell().value().length;
  }

  private final class Lane {
    final NodeId replica;
    final Window window = windows.get();
    final Deque<Waiting> queue = new ArrayDeque<>();
    final Deque<Piece> flying = new ArrayDeque<>();

    /** The operations in {@link #queue} and {@link #flying}. */
    final Set<Long> carried = new LinkedHashSet<>();

    /** The writes since the last piece; too few bytes to be worth a receipt. */
    List<Long> open = new ArrayList<>();

    int openBytes;
    long askedNanos;
    long queueBytes;

    /** The speed at which the latest write has moved through the queue. */
    double nanosPerByte;

    Lane(NodeId replica) {
      this.replica = replica;
    }

    void add(QuorumMessage.Write write) {
      if (carried.isEmpty() || !carried.contains(write.operation())) {
        if (queue.isEmpty() && hasRoom()) {
          transmit(write);
          return;
        }
        carried.add(write.operation());
        queueBytes += bytesOf(write);
        queue.add(new Waiting(write, clock.monotonicNanos(), queueBytes));
        dropEnded();
      }
      // A receipt is lost if the replica has not opened its store yet.
      if (clock.monotonicNanos() - askedNanos > PROBE_NANOS) {
        askForReceipt();
      }
    }

    boolean hasRoom() {
      return window.flyingBytes() < FREE_BYTES || window.hasRoom();
    }

    void transmit(QuorumMessage.Write write) {
      link.accept(replica, write);
      open.add(write.operation());
      openBytes += bytesOf(write);
      if (openBytes >= MIN_PIECE_BYTES) {
        long receipt = askForReceipt();
        flying.add(new Piece(receipt, window.sent(openBytes, askedNanos), open));
        carried.addAll(open);
        open = new ArrayList<>();
        openBytes = 0;
      }
    }

    long askForReceipt() {
      askedNanos = clock.monotonicNanos();
      lastReceipt += 2;
      link.accept(replica, QuorumMessage.Read.probe(lastReceipt, Hints.NO_EPOCH));
      return lastReceipt;
    }

    void received(long receipt) {
      while (!flying.isEmpty() && flying.element().receipt <= receipt) {
        Piece piece = flying.remove();
        piece.operations.forEach(carried::remove);
        if (piece.receipt == receipt) {
          window.answered(piece.sent, clock.monotonicNanos());
        } else {
          window.lost(piece.sent);
        }
      }
      for (dropEnded(); !queue.isEmpty() && hasRoom(); dropEnded()) {
        // A short queue waits for the next receipt, which says nothing about the speed of the link.
        long bytes = Math.max(queue.element().queueBytes, window.flyingBytes());
        nanosPerByte = (double) waitedNanos() / bytes;
        transmit(removeFirst());
      }
    }

    /** While the queue grows, its last write waits much longer than its first one has. */
    long delayNanos() {
      dropEnded();
      return queue.isEmpty() ? 0 : Math.max(waitedNanos(), (long) (queueBytes * nanosPerByte));
    }

    long waitedNanos() {
      return clock.monotonicNanos() - queue.element().sinceNanos;
    }

    void dropEnded() {
      while (!queue.isEmpty() && !isWanted.test(queue.element().write.operation())) {
        removeFirst();
      }
    }

    QuorumMessage.Write removeFirst() {
      QuorumMessage.Write write = queue.remove().write;
      carried.remove(write.operation());
      queueBytes -= bytesOf(write);
      return write;
    }
  }
}
