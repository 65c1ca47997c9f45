package io.quorate.replication.eventual;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.calls.Values;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.local.Cell;
import io.quorate.replication.local.Key;
import io.quorate.replication.replica.Arrival;
import io.quorate.replication.replica.CellTable;
import io.quorate.replication.replica.LeftOut;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends local writes to the other members, at the end of the event loop's turn. Owned by the event
 * loop.
 *
 * <p>A message has a version byte, then for each cell its key as a block and the cell.
 */
final class News implements Handler, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(News.class);
  private static final int VERSION = 1;
  static final int FRAME_BYTES = 32 << 10;

  private final EventLoop loop;
  private final CellTable table;
  private final TagClock clock;
  private final Arrival arrival;
  private final LeftOut leftOut;
  private final Endpoint endpoint;
  private final NewsQueues queues;
  private final Metrics.Histogram staleness;
  private final ByteWriter frame = new ByteWriter();
  private List<NodeId> receivers = List.of();
  private boolean planned;
  private boolean closed;

  News(
      Environment environment,
      EventLoop loop,
      CellTable table,
      TagClock clock,
      Arrival arrival,
      LeftOut leftOut,
      StoreName name,
      String kind) {
    this.loop = loop;
    this.table = table;
    this.clock = clock;
    this.arrival = arrival;
    this.leftOut = leftOut;
    environment
        .metrics()
        .describe("eventual_staleness_millis", "Age of other members' writes when they arrive.");
    this.staleness = environment.metrics().histogram("eventual_staleness_millis", name.labels());
    this.endpoint = name.open(environment.transport(), kind, loop, this);
    this.queues = new NewsQueues(environment, loop, endpoint);
  }

  int maxPayloadBytes() {
    return endpoint.maxPayloadBytes();
  }

  /** Sends a cell to {@code others}. Repair delivers lost messages later. */
  void tell(List<NodeId> others, Key key, Cell cell) {
    int bytes = key.bytes().length + cell.value().length + Values.OVERHEAD_BYTES;
    if (others.isEmpty() || closed) {
      return;
    }
    if (bytes > endpoint.maxPayloadBytes()) {
      leftOut.tell(key, cell.value().length + " bytes are more than a message carries");
      return;
    }
    if (!others.equals(receivers) || frame.size() + bytes > endpoint.maxPayloadBytes()) {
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
      loop.execute(
          () -> {
            planned = false;
            send();
          });
    }
  }

  private void send() {
    if (frame.size() > 0 && !closed) {
      queues.send(receivers, frame.toByteArray());
    }
    frame.clear();
  }

  /** Confirms that the earlier messages have arrived; see {@link NewsQueues}. */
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
      take(from, keys.get(i), cells.get(i));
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
        .whenComplete(
            (sequence, failure) -> {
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
    queues.close();
    endpoint.close();
  }
}
