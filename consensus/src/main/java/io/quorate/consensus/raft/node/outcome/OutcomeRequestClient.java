package io.quorate.consensus.raft.node.outcome;

import io.quorate.consensus.raft.apply.FailureHistory.Checksum;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.core.SnapshotId;
import io.quorate.consensus.raft.node.GroupState;
import io.quorate.consensus.raft.node.RaftNodeResources;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Encodes and sends the requests of {@link OutcomeComparison} and {@link DivergenceRepair}, which
 * are two kinds of the {@link ClientService} from level 2 on. A comparison carries a checksum. A
 * request for a snapshot carries the snapshot's lowest index, as a varint.
 *
 * <p>A checksum has index, origin and lowest known index as varints, then the sum in 8 bytes. The
 * answer to a comparison is empty if the state machine has stopped. Otherwise it has the replica's
 * checksum, in 8 bytes the sum of the failures after the higher of both lowest known indexes, and a
 * boolean that is true if a majority has confirmed the replica up to that index. The answer to a
 * request for a snapshot has index, term and length of the snapshot as varints, then its CRC32C.
 */
public final class OutcomeRequestClient {
  /** The answer of a replica whose state machine runs. */
  record Answer(Checksum checksum, long recentSum, boolean confirmed) {
    byte[] encode() {
      return write(new ByteWriter(), checksum).int64(recentSum).bool(confirmed).toByteArray();
    }

    static Answer decode(byte[] bytes) {
      ByteReader in = new ByteReader(bytes);
      return new Answer(readChecksum(in), in.int64(), in.bool());
    }
  }

  private OutcomeRequestClient() {}

  static CompletableFuture<byte[]> request(
      Environment environment, NodeId member, byte[] request, Duration timeout) {
    return ClientService.of(environment).channel().request(member, request, timeout);
  }

  static byte[] compare(long group, Checksum own) {
    return write(ClientService.header(ClientService.OUTCOMES, group), own).toByteArray();
  }

  static byte[] snapshot(long group, long minIndex) {
    return ClientService.header(ClientService.REPAIR_SNAPSHOT, group)
        .varint(minIndex)
        .toByteArray();
  }

  static byte[] encode(SnapshotId id) {
    ByteWriter out = new ByteWriter().varint(id.index()).varint(id.term()).varint(id.bytes());
    return out.int32(id.crc()).toByteArray();
  }

  static SnapshotId decodeSnapshot(byte[] answer) {
    ByteReader in = new ByteReader(answer);
    return new SnapshotId(in.varint(), in.varint(), in.varint(), in.int32());
  }

  private static ByteWriter write(ByteWriter out, Checksum checksum) {
    out.varint(checksum.index()).varint(checksum.origin()).varint(checksum.knownFrom());
    return out.int64(checksum.sum());
  }

  private static Checksum readChecksum(ByteReader in) {
    return new Checksum(in.varint(), in.varint(), in.varint(), in.int64());
  }

  /** Answers a request of either kind. Only members may send them, as for Raft's own messages. */
  public static void serve(
      GroupState<?, ?> state,
      OutcomeComparison comparison,
      Request request,
      int kind,
      ByteReader in) {
    String refusal = state.node().rights().refusal(request.from(), RaftNodeResources.SERVICE);
    if (!refusal.isEmpty()) {
      request.refuse(refusal);
    } else if (!state.isRunning()) {
      request.refuse("the group does not run here");
    } else if (kind == ClientService.OUTCOMES) {
      comparison.requested(request, readChecksum(in));
    } else {
      comparison.snapshotRequested(request, in.varint());
    }
  }
}
