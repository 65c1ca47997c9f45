package io.quorate.replication.quorum.node;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.callback.Wakeup;
import io.quorate.core.flow.AnswerSize;
import io.quorate.core.flow.LinkBudget;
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
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.LongPredicate;

/**
 * Holds writes, and reads of values, until the node's {@link LinkBudget} has room for them. Here
 * they delay no other messages, and are dropped once their operation has ended. A request is not
 * sent again while its first copy waits or travels. Owned by the event loop.
 *
 * <p>Each piece of requests ends with a read that replicas of all releases refuse at once. That
 * refusal is the receipt for all earlier bytes, since a connection keeps their order. A piece of
 * reads lasts until its values have arrived too, since they may follow the receipt.
 */
final class RequestQueues {
  /** Marks the numbers of receipts; those of operations and hints are smaller. */
  private static final long RECEIPT = 1L << 62;

  /** Marks the receipts for reads. */
  private static final long OF_READS = 1L << 61;

  private static final int MIN_PIECE_BYTES = 16 << 10;
  private static final int REQUEST_BYTES = 48;
  private static final long PROBE_NANOS = 100_000_000;

  private final Environment environment;
  private final Clock clock;
  private final Executor loop;
  private final BiConsumer<NodeId, QuorumMessage.Request> link;
  private final LongPredicate isWanted;
  private final Map<NodeId, Lane> writes = new LinkedHashMap<>();
  private final Map<NodeId, Lane> reads = new LinkedHashMap<>();
  private final AnswerSize values = new AnswerSize();
  private long receipts;

  /** A request that has joined a queue, which then had {@code queueBytes}. */
  private record Waiting(
      QuorumMessage.Request request, int bytes, long sinceNanos, long queueBytes) {}

  private record Piece(long receipt, LinkBudget.Batch sent, List<Long> operations) {}

  /** {@code isWanted} tells whether the operation with a number still awaits answers. */
  RequestQueues(
      Environment environment,
      Executor loop,
      BiConsumer<NodeId, QuorumMessage.Request> link,
      LongPredicate isWanted) {
    this.environment = environment;
    this.clock = environment.clock();
    this.loop = loop;
    this.link = link;
    this.isWanted = isWanted;
  }

  void write(NodeId to, QuorumMessage.Write write) {
    writes.computeIfAbsent(to, replica -> new Lane(replica, false)).add(write);
  }

  void read(NodeId to, QuorumMessage.Read read) {
    reads.computeIfAbsent(to, replica -> new Lane(replica, true)).add(read);
  }

  /** The time for which a further request to {@code replica} is likely to wait; 0 if none waits. */
  long delayNanos(NodeId replica, boolean isRead) {
    Lane lane = (isRead ? reads : writes).get(replica);
    return lane == null ? 0 : lane.delayNanos();
  }

  /** A generous estimate for the time from sending a write to its answer; 0 if unknown. */
  long expectedNanos(NodeId replica) {
    Lane lane = writes.get(replica);
    return lane == null ? 0 : lane.share.expectedNanos();
  }

  /** Learns from {@code reply}, and returns true if it is only a receipt. */
  boolean received(NodeId from, QuorumMessage.Reply reply) {
    long number = reply.operation();
    if (number >= RECEIPT) {
      Lane lane = ((number & OF_READS) == 0 ? writes : reads).get(from);
      if (lane != null) {
        lane.received(number);
      }
      return true;
    }
    Lane lane = reads.get(from);
    if (lane != null && lane.unanswered.remove(number)) {
      if (reply instanceof QuorumMessage.Held held) {
        values.saw(held.cell().value().length);
      }
      lane.received(lane.confirmed);
    }
    return false;
  }

  /** Uses the room that silent replicas have left. Call periodically while operations run. */
  void tick() {
    writes.values().forEach(Lane::drain);
    reads.values().forEach(Lane::drain);
  }

  /** Drops the pieces in flight: a former connection carries nothing any more. */
  void connected(NodeId replica) {
    for (Map<NodeId, Lane> lanes : List.of(writes, reads)) {
      Lane former = lanes.get(replica);
      if (former != null) {
        Lane next = new Lane(replica, former.ofReads);
        lanes.put(replica, next);
        former.close().forEach(each -> next.add(each.request));
      }
    }
  }

  /** Returns the shares of all other nodes to the budget. */
  void retain(Collection<NodeId> replicas) {
    for (Map<NodeId, Lane> lanes : List.of(writes, reads)) {
      for (NodeId replica : List.copyOf(lanes.keySet())) {
        if (!replicas.contains(replica)) {
          lanes.remove(replica).close();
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
  private final class Lane {
    final NodeId replica;
    final boolean ofReads;
    final LinkBudget.Share share;
    final Deque<Waiting> queue = new ArrayDeque<>();
    final Deque<Piece> flying = new ArrayDeque<>();

    /** The operations in {@link #queue} and {@link #flying}. */
    final Set<Long> carried = new LinkedHashSet<>();

    /** The reads in {@link #open} and {@link #flying} that have no answer yet. */
    final Set<Long> unanswered = new LinkedHashSet<>();

    /** The requests since the last piece; too few bytes to be worth a receipt. */
    List<Long> open = new ArrayList<>();

    int openBytes;
    long askedNanos;
    long queueBytes;

    /** The latest receipt that has arrived. */
    long confirmed;

    /** True if the budget knows that requests wait. */
    boolean waits;

    /** The speed at which the latest request has moved through the queue. */
    double nanosPerByte;

    Lane(NodeId replica, boolean ofReads) {
      this.replica = replica;
      this.ofReads = ofReads;
      LinkBudget budget =
          ofReads ? LinkBudget.receiving(environment) : LinkBudget.sending(environment);
      this.share = budget.share(new Wakeup(loop, this::drain)::wake);
    }

    void add(QuorumMessage.Request request) {
      if (carried.isEmpty() || !carried.contains(request.operation())) {
        if (queue.isEmpty() && hasRoom(request)) {
          transmit(request);
          return;
        }
        carried.add(request.operation());
        int bytes = bytesOf(request);
        queueBytes += bytes;
        queue.add(new Waiting(request, bytes, clock.monotonicNanos(), queueBytes));
        drain();
      }
      // A receipt is lost if the replica has not opened its store yet.
      if (clock.monotonicNanos() - askedNanos > PROBE_NANOS) {
        askForReceipt();
      }
    }

    boolean hasRoom(QuorumMessage.Request request) {
      int bytes = bytesOf(request);
      return openBytes + bytes < MIN_PIECE_BYTES || share.roomBytes(bytes) > 0;
    }

    void transmit(QuorumMessage.Request request) {
      link.accept(replica, request);
      open.add(request.operation());
      if (ofReads) {
        unanswered.add(request.operation());
      }
      openBytes += bytesOf(request);
      if (openBytes >= MIN_PIECE_BYTES) {
        flying.add(new Piece(askForReceipt(), share.sent(openBytes), open));
        carried.addAll(open);
        open = new ArrayList<>();
        openBytes = 0;
      }
    }

    long askForReceipt() {
      askedNanos = clock.monotonicNanos();
      receipts += 2;
      long receipt = RECEIPT | (ofReads ? OF_READS : 0) | receipts;
      link.accept(replica, QuorumMessage.Read.probe(receipt, Hints.NO_EPOCH));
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
      drain();
    }

    boolean awaitsValues(Piece piece) {
      return ofReads
          && piece.operations.stream()
              .anyMatch(each -> unanswered.contains(each) && isWanted.test(each));
    }

    void drain() {
      for (dropEnded(); !queue.isEmpty() && hasRoom(queue.element().request); dropEnded()) {
        // A short queue waits for the next receipt, which says nothing about the speed of the link.
        long bytes = Math.max(queue.element().queueBytes, share.flyingBytes());
        nanosPerByte = (double) waitedNanos() / bytes;
        transmit(removeFirst());
      }
      if (waits || !queue.isEmpty()) {
        waits = !queue.isEmpty();
        share.waits(waits);
      }
    }

    /** While the queue grows, its last request waits much longer than its first one has. */
    long delayNanos() {
      dropEnded();
      return queue.isEmpty() ? 0 : Math.max(waitedNanos(), (long) (queueBytes * nanosPerByte));
    }

    long waitedNanos() {
      return clock.monotonicNanos() - queue.element().sinceNanos;
    }

    void dropEnded() {
      while (!queue.isEmpty() && !isWanted.test(queue.element().request.operation())) {
        removeFirst();
      }
    }

    QuorumMessage.Request removeFirst() {
      Waiting first = queue.remove();
      carried.remove(first.request.operation());
      queueBytes -= first.bytes;
      return first.request;
    }

    /** Ends this lane, and returns the requests that it has not sent. */
    List<Waiting> close() {
      List<Waiting> unsent = List.copyOf(queue);
      queue.clear();
      share.restart();
      return unsent;
    }
  }
}
