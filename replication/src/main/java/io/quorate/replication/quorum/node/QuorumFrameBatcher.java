package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.transport.Handler;
import io.quorate.replication.calls.KeyValueConverter;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.quorum.core.QuorumFrames;
import io.quorate.replication.quorum.core.QuorumMessage;
import io.quorate.replication.replica.SkippedValueReporter;
import java.util.Map;
import java.util.TreeMap;

/**
 * Batches the messages to each peer during one turn of the loop, and sends them as one frame.
 * Messages that cannot be sent now are dropped, and the coordinator resends its requests later. A
 * message that is too large for any frame is left out, without affecting other messages. Belongs to
 * the loop.
 */
final class QuorumFrameBatcher implements AutoCloseable {
  static final String SERVICE = "quorum";
  private static final int FRAME_BYTES = 256 << 10;
  private static final int EMPTY_BYTES = 9;
  private static final int LARGE_BYTES = 16 << 10;

  /** Limit for the number of idle lanes that keep their buffers. */
  private static final int MAX_IDLE_LANES = 16;

  private final EventLoop loop;
  private final long incarnation;
  private final SkippedValueReporter skippedValues;
  private final PeerChannel channel;
  private final Map<NodeId, Lane> lanes = new TreeMap<>();
  private boolean planned;

  /** Two frames for one peer: one with requests, and one with replies. */
  private static final class Lane {
    final ByteWriter requests = new ByteWriter(1 << 12);
    final ByteWriter replies = new ByteWriter(1 << 12);
    long repliesTo;
  }

  QuorumFrameBatcher(
      Environment environment,
      EventLoop loop,
      StoreName name,
      long incarnation,
      SkippedValueReporter skippedValues,
      Handler handler) {
    this.loop = loop;
    this.incarnation = incarnation;
    this.skippedValues = skippedValues;
    this.channel = name.open(environment, SERVICE, loop, handler);
  }

  boolean isCrowded(NodeId to) {
    return channel.isCrowded(to);
  }

  int maxPayloadBytes() {
    return channel.maxPayloadBytes();
  }

  void request(NodeId to, QuorumMessage.Request request) {
    int bytes = request.key().bytes().length + KeyValueConverter.OVERHEAD_BYTES;
    if (request instanceof QuorumMessage.Write write) {
      bytes += write.cell().value().length;
    }
    if (bytes > maxPayloadBytes()) {
      skippedValues.tell(request.key(), bytes + " bytes are more than a message carries");
      return;
    }
    Lane lane = lane(to);
    makeRoom(to, lane.requests, bytes);
    if (lane.requests.size() == 0) {
      QuorumFrames.begin(lane.requests, incarnation);
    }
    QuorumFrames.write(lane.requests, request);
    written(to, lane.requests);
  }

  /** Sends the gathered requests to a peer now. */
  void flushRequests(NodeId to) {
    Lane lane = lanes.get(to);
    if (lane != null) {
      flush(to, lane.requests);
    }
  }

  void reply(NodeId to, long incarnation, QuorumMessage.Reply reply) {
    int bytes = KeyValueConverter.OVERHEAD_BYTES;
    if (reply instanceof QuorumMessage.Held held) {
      bytes += held.cell().value().length;
    }
    Lane lane = lane(to);
    if (lane.replies.size() > 0 && lane.repliesTo != incarnation) {
      flush(to, lane.replies);
    }
    makeRoom(to, lane.replies, bytes);
    if (lane.replies.size() == 0) {
      lane.repliesTo = incarnation;
      QuorumFrames.begin(lane.replies, incarnation);
    }
    if (bytes > LARGE_BYTES && channel.isCrowded(to)) {
      // The coordinator asks again later; a full queue would refuse heartbeats too.
      QuorumFrames.write(
          lane.replies,
          new QuorumMessage.Refused(reply.operation(), QuorumMessage.Reason.NOT_CAUGHT_UP, 0));
      written(to, lane.replies);
      return;
    }
    // A value that is too large for a message is reported to the peer as damaged.
    QuorumFrames.write(
        lane.replies,
        bytes <= maxPayloadBytes()
            ? reply
            : new QuorumMessage.Refused(reply.operation(), QuorumMessage.Reason.DAMAGED, 0));
    written(to, lane.replies);
  }

  private void makeRoom(NodeId to, ByteWriter frame, int bytes) {
    if (frame.size() + bytes > maxPayloadBytes()) {
      flush(to, frame);
    }
  }

  private Lane lane(NodeId to) {
    return lanes.computeIfAbsent(to, node -> new Lane());
  }

  private void written(NodeId to, ByteWriter frame) {
    if (frame.size() >= FRAME_BYTES) {
      flush(to, frame);
    } else if (!planned) {
      planned = true;
      loop.execute(this::flushAll);
    }
  }

  private void flushAll() {
    planned = false;
    for (Map.Entry<NodeId, Lane> lane : lanes.entrySet()) {
      flush(lane.getKey(), lane.getValue().requests);
      flush(lane.getKey(), lane.getValue().replies);
    }
    if (lanes.size() > MAX_IDLE_LANES) {
      lanes.clear();
    }
  }

  private void flush(NodeId to, ByteWriter frame) {
    if (frame.size() > EMPTY_BYTES) {
      channel.sendAdmitted(to, frame.toByteArray());
    }
    frame.clear();
  }

  @Override
  public void close() {
    flushAll();
    channel.close();
  }
}
