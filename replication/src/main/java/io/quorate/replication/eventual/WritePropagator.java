package io.quorate.replication.eventual;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.flow.BudgetClaim;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.SendQueue;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.calls.KeyValueConverter;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.replica.Arrival;
import io.quorate.replication.replica.CellTable;
import io.quorate.replication.replica.SkippedValueReporter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends local writes to the other members, at the end of the event loop's turn. Owned by the event
 * loop.
 *
 * <p>Messages wait for the node's budget, and the surplus is left to repair. An empty request
 * follows each batch, and its answer is the receipt.
 *
 * <p>A message has a version byte, then for each cell its key as a block and the cell.
 */
final class WritePropagator implements Handler, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(WritePropagator.class);
  private static final int VERSION = 1;
  private static final int FRAME_BYTES = 32 << 10;

  /** The bytes in each period, for all members together, that need no budget and no receipt. */
  private static final int FREE_BYTES = 8 << 10;

  private static final long PERIOD_NANOS = 100_000_000;
  private static final long MAX_QUEUE_BYTES = 4 << 20;
  private static final Duration RECEIPT_TIMEOUT = Duration.ofSeconds(10);

  private final Environment environment;
  private final EventLoop loop;
  private final Scope scope;
  private final CellTable table;
  private final TagClock clock;
  private final Arrival arrival;
  private final SkippedValueReporter skippedValues;
  private final PeerChannel channel;
  private final Map<NodeId, MemberSender> senders = new TreeMap<>();
  private final Metrics.Histogram staleness;
  private final ByteWriter frame = new ByteWriter();
  private List<NodeId> receivers = List.of();
  private long periodNanos;
  private long periodBytes;
  private boolean planned;
  private boolean closed;

  WritePropagator(
      Environment environment,
      EventLoop loop,
      CellTable table,
      TagClock clock,
      Arrival arrival,
      SkippedValueReporter skippedValues,
      StoreName name,
      String kind) {
    this.environment = environment;
    this.loop = loop;
    this.scope = new Scope(loop, environment.clock(), "the store");
    this.periodNanos = scope.nowNanos();
    this.table = table;
    this.clock = clock;
    this.arrival = arrival;
    this.skippedValues = skippedValues;
    environment
        .metrics()
        .describe("eventual_staleness_millis", "Age of other members' writes when they arrive.");
    this.staleness = environment.metrics().histogram("eventual_staleness_millis", name.labels());
    this.channel = name.open(environment, kind, loop, this);
  }

  int maxPayloadBytes() {
    return channel.maxPayloadBytes();
  }

  /** Sends a cell to {@code others}. Repair delivers lost messages later. */
  void tell(List<NodeId> others, Key key, Cell cell) {
    int bytes = key.bytes().length + cell.value().length + KeyValueConverter.OVERHEAD_BYTES;
    if (others.isEmpty() || closed) {
      return;
    }
    if (bytes > channel.maxPayloadBytes()) {
      skippedValues.tell(key, cell.value().length + " bytes are more than a message carries");
      return;
    }
    if (!others.equals(receivers) || frame.size() + bytes > channel.maxPayloadBytes()) {
      send();
      receivers = others;
    }
    if (frame.size() == 0) {
      frame.int8(VERSION);
    }
    cell.write(frame.block(key.bytes()));
    if (frame.size() > FRAME_BYTES) {
      send();
    } else if (!planned) {
      planned = true;
      loop.execute(() -> {
        planned = false;
        send();
      });
    }
  }

  private void send() {
    if (frame.size() > 0 && !closed) {
      send(frame.toByteArray());
    }
    frame.clear();
  }

  private void send(byte[] message) {
    if (scope.nowNanos() - periodNanos > PERIOD_NANOS) {
      periodNanos = scope.nowNanos();
      periodBytes = 0;
      senders.values().removeIf(idle -> idle.queue.isEmpty() && !receivers.contains(idle.member));
    }
    periodBytes += (long) message.length * receivers.size();
    for (NodeId member : receivers) {
      if (periodBytes <= FREE_BYTES) {
        channel.sendAdmitted(member, message);
      } else {
        SendQueue<byte[]> queue = senders.computeIfAbsent(member, MemberSender::new).queue;
        if (queue.bytes() < MAX_QUEUE_BYTES) {
          queue.add(message);
          queue.drain();
        }
      }
    }
  }

  private final class MemberSender implements SendQueue.Sender<byte[]> {
    final NodeId member;
    final SendQueue<byte[]> queue = SendQueue.forWrites(environment, scope, this);

    MemberSender(NodeId member) {
      this.member = member;
    }

    @Override
    public int bytes(byte[] message) {
      return message.length;
    }

    @Override
    public long maxBatchBytes() {
      return FRAME_BYTES;
    }

    @Override
    public void send(List<byte[]> batch) {
      int bytes = 0;
      for (byte[] message : batch) {
        bytes += message.length;
        channel.sendAdmitted(member, message);
      }
      BudgetClaim claim = queue.sent(bytes);
      channel
          .request(member, new byte[0], RECEIPT_TIMEOUT)
          .whenComplete((receipt, failure) -> claim.ended(failure == null));
    }
  }

  /** Confirms that the earlier messages have arrived. */
  @Override
  public void onRequest(Request request) {
    request.respond(new byte[0]);
  }

  @Override
  public void onMessage(NodeId from, byte[] payload) {
    List<Key> keys = new ArrayList<>();
    List<Cell> cells = new ArrayList<>();
    try {
      ByteReader in = new ByteReader(payload);
      in.expectVersion(VERSION, "news");
      while (in.remaining() > 0) {
        keys.add(new Key(in.block()));
        // A received cell may be larger than the limit for local writes, if it fits into a message.
        cells.add(Cell.read(in, payload.length));
      }
    } catch (MalformedException e) {
      log.warn("malformed update dropped from={}", from, e);
      return;
    }
    for (int i = 0; i < keys.size(); i++) {
      Key key = keys.get(i);
      Cell cell = cells.get(i);
      table.store().whenFound(key, () -> take(from, key, cell));
    }
  }

  private void take(NodeId from, Key key, Cell cell) {
    if (table.isTooOld(key, cell.tag())) {
      // The key was deleted and its tombstone removed. Repair delivers missing cells.
      return;
    }
    staleness.record(clock.wallMillis() - cell.tag().millis());
    arrival
        .take(key, cell)
        .whenComplete((sequence, failure) -> {
          if (failure != null) {
            log.debug("update not applied from={}", from, failure);
          }
        });
  }

  /** Sends the waiting cells, then stops. */
  @Override
  public void close() {
    send();
    closed = true;
    scope.close();
    for (MemberSender sender : senders.values()) {
      // No repair can fetch these cells from a closed store.
      sender.queue.removeAll().forEach(message -> channel.sendAdmitted(sender.member, message));
      sender.queue.restart();
    }
    channel.close();
  }
}
