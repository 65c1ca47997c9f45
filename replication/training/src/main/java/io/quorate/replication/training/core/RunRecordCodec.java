package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.cluster.StoreNodeListCodec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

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

  private RunRecordCodec() {}

  public static byte[] encode(RunRecord record) {
    ByteWriter out = new ByteWriter().int8(VERSION);
    StoreNodeListCodec.write(out, record.nodes());
    StoreNodeListCodec.write(out, record.requests().stream().map(RunRecord.Request::node).toList());
    record.requests().forEach(request -> out.varint(request.run()).varint(request.after()));
    out.bool(record.decision().isPresent());
    record.decision().ifPresent(decision -> write(out, decision));
    return out.toByteArray();
  }

  private static void write(ByteWriter out, RunRecord.Decision decision) {
    JobState.Plan plan = decision.plan();
    out.varint(decision.attempt()).varint(plan.run()).int64(plan.steps()).text(plan.settings());
    StoreNodeListCodec.write(out, decision.starters());
    out.bool(decision.inputs().isPresent());
    if (decision.inputs().isPresent()) {
      RunInputs inputs = decision.inputs().get();
      writeMap(out.text(inputs.data()), inputs.listing());
      out.int64(inputs.stepsPerEpoch()).bool(inputs.preprocessing().isPresent());
      inputs.preprocessing().ifPresent(values -> writeMap(out, values));
    }
  }

  static void writeMap(ByteWriter out, Map<String, String> values) {
    out.varint(values.size());
    new TreeMap<>(values).forEach((key, value) -> out.text(key).text(value));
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
    RunRecord record =
        new RunRecord(
            nodes, requests, in.bool() ? Optional.of(readDecision(in)) : Optional.empty());
    in.expectEnd();
    return record;
  }

  private static RunRecord.Decision readDecision(ByteReader in) {
    return new RunRecord.Decision(
        in.varint(),
        new JobState.Plan(in.varint(), in.int64(), in.text()),
        StoreNodeListCodec.read(in),
        in.bool() ? Optional.of(readInputs(in)) : Optional.empty());
  }

  private static RunInputs readInputs(ByteReader in) {
    return new RunInputs(
        in.text(),
        readMap(in),
        in.int64(),
        in.bool() ? Optional.of(readMap(in)) : Optional.empty());
  }

  static Map<String, String> readMap(ByteReader in) {
    Map<String, String> values = new TreeMap<>();
    for (int left = in.count(2, "entries"); left > 0; left--) {
      values.put(in.text(), in.text());
    }
    return values;
  }
}
