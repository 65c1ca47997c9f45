package io.quorate.replication.training.core;

import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.cluster.StoreNodeListCodec;
import java.util.List;
import java.util.Optional;

/**
 * The form of a {@link JobState} in the catalog, which stores the phase itself.
 *
 * <pre>
 *  int8    version, 1
 *  state   varint attempt, run; int64 steps; text settings
 *          lists of nodes: participants, retired, and one that only 0.3.0 fills, with its votes
 *          int64 term; list with the master or no node; text store; bool tables
 *          bool, and if true: text checkpoint, varint step, list of holders
 *          text note
 *  bool    and if true: bool succeeded, and the state of the previous attempt
 * </pre>
 */
public final class JobStateCodec {
  private static final int VERSION = 1;

  private JobStateCodec() {}

  public static JobRecord encode(JobState state) {
    ByteWriter out = new ByteWriter().int8(VERSION);
    write(out, state);
    out.bool(state.previous().isPresent());
    state.previous().ifPresent(last -> write(out.bool(last.phase() == Phase.SUCCEEDED), last));
    return new JobRecord(state.phase(), out.toByteArray());
  }

  private static void write(ByteWriter out, JobState state) {
    out.varint(state.attempt())
        .varint(state.plan().run())
        .int64(state.plan().steps())
        .text(state.plan().settings());
    StoreNodeListCodec.write(out, state.nodes().participants());
    StoreNodeListCodec.write(out, state.nodes().retired());
    StoreNodeListCodec.write(out, List.of());
    StoreNodeListCodec.write(
        out.int64(state.master().term()), state.master().node().stream().toList());
    out.text(state.master().store()).bool(state.master().tables());
    out.bool(state.checkpoint().isPresent());
    state
        .checkpoint()
        .ifPresent(saved ->
            StoreNodeListCodec.write(
                out.text(saved.id().toString()).varint(saved.step()), saved.holders()));
    out.text(state.note());
  }

  /**
   * Reads a state.
   *
   * @throws io.quorate.core.codec.MalformedException if it is damaged, or has another version
   */
  public static JobState decode(JobRecord record) {
    ByteReader in = new ByteReader(record.detail());
    in.expectVersion(VERSION, "record of a training job");
    JobState state = read(in, record.phase(), true);
    in.expectEnd();
    return state;
  }

  private static JobState read(ByteReader in, Phase phase, boolean latest) {
    return new JobState(
        in.varint(),
        phase,
        new JobState.Plan(in.varint(), in.int64(), in.text()),
        readNodes(in),
        new JobState.Master(
            in.int64(), StoreNodeListCodec.read(in).stream().findFirst(), in.text(), in.bool()),
        in.bool() ? Optional.of(readSaved(in)) : Optional.empty(),
        in.text(),
        latest && in.bool()
            ? Optional.of(read(in, in.bool() ? Phase.SUCCEEDED : Phase.FAILED, false))
            : Optional.empty());
  }

  private static JobState.Nodes readNodes(ByteReader in) {
    JobState.Nodes nodes =
        new JobState.Nodes(StoreNodeListCodec.read(in), StoreNodeListCodec.read(in));
    StoreNodeListCodec.read(in);
    return nodes;
  }

  private static JobState.Saved readSaved(ByteReader in) {
    try {
      return new JobState.Saved(
          CheckpointId.parse(in.text()), in.varint(), StoreNodeListCodec.read(in));
    } catch (IllegalArgumentException e) {
      throw in.malformed(e.getMessage());
    }
  }
}
