package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.flow.AnswerSizeEstimator;
import io.quorate.core.flow.BudgetClaim;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.SendQueue;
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

/**
 * Holds writes, and reads of values, until the node's link has room for them. Here they delay no
 * other messages, and are dropped once their operation has ended. A request is not sent again while
 * its first copy waits or travels. Owned by the event loop.
 *
 * <p>Each piece of requests ends with a read that replicas of all releases refuse at once. That
 * refusal is the receipt for all earlier bytes, since a connection keeps their order. A piece of
 * reads lasts until its values have arrived too, since they may follow the receipt.
 */
final class ReplicaRequestScheduler {
  /** Marks the numbers of receipts; those of operations and hints are smaller. */
  private static final long RECEIPT = 1L << 62;

  /** Marks the receipts for reads. */
  private static final long OF_READS = 1L << 61;

  private static final int MIN_PIECE_BYTES = 16 << 10;
  private static final int REQUEST_BYTES = 48;
  private static final long PROBE_NANOS = 100_000_000;

  /**
   * A queue slows down when other nodes take their part of the link. A write that was admitted on
   * too low a prediction has an unknown outcome, which is worse than a refusal.
   */
  private static final double DELAY_MARGIN = 1.5;

  private final Environment environment;
  private final Scope scope;
  private final BiConsumer<NodeId, QuorumMessage.Request> link;
  private final LongPredicate isWanted;
  private final Map<NodeId, ReplicaSender> writes = new LinkedHashMap<>();
  private final Map<NodeId, ReplicaSender> reads = new LinkedHashMap<>();
  private final AnswerSizeEstimator values = new AnswerSizeEstimator();
  private long receipts;

  /** A request that has joined a queue, which then had {@code queueBytes}. */
  private record Waiting(
      QuorumMessage.Request request, int bytes, long sinceNanos, long queueBytes) {}

  private record Piece(long receipt, BudgetClaim sent, List<Long> operations) {}

  /** {@code isWanted} tells whether the operation with a number still awaits answers. */
  ReplicaRequestScheduler(
      Environment environment,
      Scope scope,
      BiConsumer<NodeId, QuorumMessage.Request> link,
      LongPredicate isWanted) {
    this.environment = environment;
    this.scope = scope;
    this.link = link;
    this.isWanted = isWanted;
  }

  void write(NodeId to, QuorumMessage.Write write) {
    writes.computeIfAbsent(to, replica -> new ReplicaSender(replica, false)).add(write);
  }

  void read(NodeId to, QuorumMessage.Read read) {
    reads.computeIfAbsent(to, replica -> new ReplicaSender(replica, true)).add(read);
  }

  /** The time for which a further request to {@code replica} is likely to wait; 0 if none waits. */
  long delayNanos(NodeId replica, boolean isRead) {
    ReplicaSender sender = (isRead ? reads : writes).get(replica);
    return sender == null ? 0 : sender.delayNanos();
  }

  /** A generous estimate for the time from sending a write to its answer; 0 if unknown. */
  long expectedNanos(NodeId replica) {
    ReplicaSender sender = writes.get(replica);
    return sender == null ? 0 : sender.queue.expectedNanos();
  }

  /** Learns from {@code reply}, and returns true if it is only a receipt. */
  boolean received(NodeId from, QuorumMessage.Reply reply) {
    long number = reply.operation();
    if (number >= RECEIPT) {
      ReplicaSender sender = ((number & OF_READS) == 0 ? writes : reads).get(from);
      if (sender != null) {
        sender.received(number);
      }
      return true;
    }
    ReplicaSender sender = reads.get(from);
    if (sender != null && sender.unanswered.remove(number)) {
      if (reply instanceof QuorumMessage.Held held) {
        values.saw(held.cell().value().length);
      }
      sender.received(sender.confirmed);
    }
    return false;
  }

  /** Drops the pieces in flight: a former connection carries nothing any more. */
  void connected(NodeId replica) {
    for (Map<NodeId, ReplicaSender> senders : List.of(writes, reads)) {
      ReplicaSender former = senders.get(replica);
      if (former != null) {
        ReplicaSender next = new ReplicaSender(replica, former.ofReads);
        senders.put(replica, next);
        former.close().forEach(each -> next.add(each.request));
      }
    }
  }

  /** Returns the shares of all other nodes to the budget. */
  void retain(Collection<NodeId> replicas) {
    for (Map<NodeId, ReplicaSender> senders : List.of(writes, reads)) {
      for (NodeId replica : List.copyOf(senders.keySet())) {
        if (!replicas.contains(replica)) {
          senders.remove(replica).close();
        }
      }
    }
  }

  private int bytesOf(QuorumMessage.Request request) {
    return REQUEST_BYTES
        + request.key().bytes().length
        + (request instanceof QuorumMessage.Write write
            ? write.cell().value().length
            : values.bytes());
  }

  /** The reads or the writes for one replica. */
  private final class ReplicaSender implements SendQueue.Sender<Waiting> {
    final NodeId replica;
    final boolean ofReads;
    final SendQueue<Waiting> queue;
    final Deque<Piece> flying = new ArrayDeque<>();

    /** The operations in {@link #queue} and {@link #flying}. */
    final Set<Long> carried = new LinkedHashSet<>();

    /** The reads in {@link #open} and {@link #flying} that have no answer yet. */
    final Set<Long> unanswered = new LinkedHashSet<>();

    /** The requests since the last piece; too few bytes to be worth a receipt. */
    List<Long> open = new ArrayList<>();

    int openBytes;
    long askedNanos;

    /** The latest receipt that has arrived. */
    long confirmed;

    /** The speed at which the latest request has moved through the queue. */
    double nanosPerByte;

    /** True if the budget has grown quickly for as long as requests have waited. */
    boolean starting;

    ReplicaSender(NodeId replica, boolean ofReads) {
      this.replica = replica;
      this.ofReads = ofReads;
      this.queue =
          ofReads
              ? SendQueue.forReads(environment, scope, this)
              : SendQueue.forWrites(environment, scope, this);
    }

    void add(QuorumMessage.Request request) {
      if (carried.isEmpty() || !carried.contains(request.operation())) {
        int bytes = bytesOf(request);
        if (queue.admits(openBytes + bytes < MIN_PIECE_BYTES ? 0 : bytes)) {
          transmit(request);
          return;
        }
        carried.add(request.operation());
        starting |= queue.isEmpty();
        queue.add(new Waiting(request, bytes, scope.nowNanos(), queue.bytes() + bytes));
        queue.drain();
      }
      // A receipt is lost if the replica has not opened its store yet.
      if (scope.nowNanos() - askedNanos > PROBE_NANOS) {
        askForReceipt();
      }
    }

    @Override
    public int bytes(Waiting waiting) {
      return waiting.bytes;
    }

    @Override
    public boolean hasEnded(Waiting waiting) {
      long operation = waiting.request.operation();
      boolean hasEnded = !isWanted.test(operation);
      if (hasEnded) {
        carried.remove(operation);
      }
      return hasEnded;
    }

    @Override
    public void send(List<Waiting> batch) {
      for (Waiting waiting : batch) {
        // A short queue waits for the next receipt, which says nothing about the speed of the link.
        long bytes = Math.max(waiting.queueBytes, queue.flyingBytes());
        nanosPerByte = (double) (scope.nowNanos() - waiting.sinceNanos) / bytes;
        carried.remove(waiting.request.operation());
        transmit(waiting.request);
      }
    }

    /**
     * While the queue grows, its last request waits much longer than its first one has. While the
     * budget still doubles, only the wait of the oldest request counts.
     */
    long delayNanos() {
      if (queue.isEmpty()) {
        return 0;
      }
      starting = starting && queue.isStarting();
      long waitedNanos = scope.nowNanos() - queue.peek().sinceNanos;
      long predictedNanos = (long) (queue.bytes() * nanosPerByte * DELAY_MARGIN);
      return starting ? waitedNanos : Math.max(waitedNanos, predictedNanos);
    }

    void transmit(QuorumMessage.Request request) {
      link.accept(replica, request);
      open.add(request.operation());
      if (ofReads) {
        unanswered.add(request.operation());
      }
      openBytes += bytesOf(request);
      if (openBytes >= MIN_PIECE_BYTES) {
        flying.add(new Piece(askForReceipt(), queue.sent(openBytes), open));
        carried.addAll(open);
        open = new ArrayList<>();
        openBytes = 0;
      }
    }

    long askForReceipt() {
      askedNanos = scope.nowNanos();
      receipts += 2;
      long receipt = RECEIPT | (ofReads ? OF_READS : 0) | receipts;
      link.accept(replica, QuorumMessage.Read.probe(receipt, HintSender.NO_EPOCH));
      return receipt;
    }

    void received(long receipt) {
      while (!flying.isEmpty() && flying.element().receipt <= receipt) {
        Piece piece = flying.element();
        boolean isLost = piece.receipt > confirmed && piece.receipt < receipt;
        if (!isLost && awaitsValues(piece)) {
          break;
        }
        flying.remove();
        piece.operations.forEach(carried::remove);
        piece.operations.forEach(unanswered::remove);
        piece.sent.ended(!isLost);
      }
      confirmed = Math.max(confirmed, receipt);
      queue.drain();
    }

    boolean awaitsValues(Piece piece) {
      return ofReads
          && piece.operations.stream()
              .anyMatch(each -> unanswered.contains(each) && isWanted.test(each));
    }

    /** Ends this sender, and returns the requests that it has not sent. */
    List<Waiting> close() {
      queue.restart();
      return queue.removeAll();
    }
  }
}
