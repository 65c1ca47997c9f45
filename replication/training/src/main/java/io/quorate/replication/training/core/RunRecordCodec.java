package io.quorate.replication.training.core;

import static io.quorate.core.codec.format.Formats.NODES;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.field;
import static io.quorate.core.codec.format.Formats.optional;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.sortedMap;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.replication.cluster.StoreNodeListCodec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The form of a {@link RunRecord} as an agreed value.
 *
 * <pre>
 *  int8      version, 1
 *  list      nodes
 *  list      nodes of the requests; then for each: varint run, after
 *  bool      and if true, the decision: varint attempt, run; int64 steps; text settings
 *            list of starters
 *            bool, and if true: text data; map listing; int64 steps of an epoch
 *                               bool, and if true: map preprocessing
 *  a map is  varint entries; each text key, text value
 * </pre>
 */
public final class RunRecordCodec {
  private static final int VERSION = 1;

  static final Codec<Map<String, String>> TEXTS = sortedMap("entries", 2, TEXT, TEXT);

  private static final Codec<Optional<RunRecord.Decision>> DECISION =
      optional(
          record(
              lookup(),
              RunRecord.Decision.class,
              VARLONG,
              JobStateCodec.PLAN,
              NODES,
              optional(field(RunRecordCodec::writeInputs, RunRecordCodec::readInputs))));

  private RunRecordCodec() {}

  public static byte[] encode(RunRecord record) {
    ByteWriter out = new ByteWriter().int8(VERSION);
    StoreNodeListCodec.write(out, record.nodes());
    StoreNodeListCodec.write(out, record.requests().stream().map(RunRecord.Request::node).toList());
    record.requests().forEach(request -> out.varint(request.run()).varint(request.after()));
    DECISION.write(out, record.decision());
    return out.toByteArray();
  }

  private static void writeInputs(ByteWriter out, RunInputs inputs) {
    TEXTS.write(out.text(inputs.data()), inputs.listing());
    optional(TEXTS).write(out.int64(inputs.stepsPerEpoch()), inputs.preprocessing());
  }

  /**
   * Reads a record.
   *
   * @throws io.quorate.core.codec.MalformedException if it is damaged, or has another version
   */
  public static RunRecord decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "record of a training run");
    List<NodeId> nodes = StoreNodeListCodec.read(in);
    List<RunRecord.Request> requests = new ArrayList<>();
    for (NodeId node : StoreNodeListCodec.read(in)) {
      requests.add(new RunRecord.Request(node, in.varint(), in.varint()));
    }
    RunRecord record = new RunRecord(nodes, requests, DECISION.read(in));
    in.expectEnd();
    return record;
  }

  private static RunInputs readInputs(ByteReader in) {
    return new RunInputs(in.text(), TEXTS.read(in), in.int64(), optional(TEXTS).read(in));
  }
}
