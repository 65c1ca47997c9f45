package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.apply.FailureHistory.Checksum;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.core.SnapshotId;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Carries the requests of {@link OutcomeComparison} and {@link DivergenceRepair}. Earlier releases
 * lack the service, which is how their nodes are recognized. It therefore stays open for as long as
 * the environment.
 *
 * <pre>
 * bytes  field
 * 1      version, 1
 * 1      kind: 1 compare, 2 take a snapshot
 * 8      id of the group
 * rest   1: a checksum; 2: the lowest index of the snapshot, as a varint
 * </pre>
 *
 * <p>A checksum has index, origin and lowest known index as varints, then the sum in 8 bytes. The
 * answer to kind 1 is empty if the state machine has stopped. Otherwise it has the replica's
 * checksum, in 8 bytes the sum of the failures after the higher of both lowest known indexes, and a
 * boolean that is true if a majority has confirmed the replica up to that index. The answer to kind
 * 2 has index, term and length of the snapshot as varints, then its CRC32C.
 */
final class OutcomeService implements Handler {
  private static final String SERVICE = "raft-outcomes";
  private static final int VERSION = 1;
  private static final int COMPARE = 1;
  private static final int SNAPSHOT = 2;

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

  private Endpoint endpoint;

  /** Null until a host has opened. */
  private volatile ClientRequests groups;

  private OutcomeService() {}

  static OutcomeService of(Environment environment) {
    return environment.shared(
        OutcomeService.class,
        () -> {
          OutcomeService service = new OutcomeService();
          service.endpoint =
              environment
                  .transport()
                  .open(SERVICE, environment.eventLoop(ClientService.LOOP), service);
          return service;
        });
  }

  void serve(ClientRequests ofHost) {
    groups = ofHost;
  }

  CompletableFuture<byte[]> request(NodeId member, byte[] request, Duration timeout) {
    return endpoint.request(member, request, timeout);
  }

  static byte[] compare(long group, Checksum own) {
    return write(new ByteWriter().int8(VERSION).int8(COMPARE).int64(group), own).toByteArray();
  }

  static byte[] snapshot(long group, long minIndex) {
    return new ByteWriter()
        .int8(VERSION)
        .int8(SNAPSHOT)
        .int64(group)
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

  @Override
  public void onRequest(Request request) {
    try {
      ByteReader in = new ByteReader(request.payload());
      int version = in.uint8();
      int kind = in.uint8();
      if (version != VERSION || (kind != COMPARE && kind != SNAPSHOT)) {
        request.refuse("version " + version + " and kind " + kind + " are not known here");
        return;
      }
      ClientRequests open = groups;
      if (open == null) {
        request.refuse("no group runs here");
      } else if (kind == COMPARE) {
        open.comparisonFor(request, in).ifPresent(its -> its.requested(request, readChecksum(in)));
      } else {
        open.comparisonFor(request, in)
            .ifPresent(its -> its.snapshotRequested(request, in.varint()));
      }
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
    }
  }
}
