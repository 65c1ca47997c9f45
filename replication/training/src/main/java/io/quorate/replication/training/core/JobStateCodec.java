package io.quorate.replication.training.core;

import static io.quorate.core.codec.format.Formats.BOOL;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.NODES;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.mapped;
import static io.quorate.core.codec.format.Formats.optional;
import static io.quorate.core.codec.format.Formats.record;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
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

  static final Codec<JobState.Plan> PLAN =
      record(lookup(), JobState.Plan.class, VARLONG, INT64, TEXT);

  private static final Codec<Optional<NodeId>> ONE_NODE =
      mapped(NODES, nodes -> nodes.stream().findFirst(), node -> node.stream().toList());
  private static final Codec<JobState.Master> MASTER =
      record(lookup(), JobState.Master.class, INT64, ONE_NODE, TEXT, BOOL);
  private static final Codec<CheckpointId> ID =
      mapped(TEXT, CheckpointId::parse, CheckpointId::toString);
  private static final Codec<Optional<JobState.Saved>> SAVED =
      optional(record(lookup(), JobState.Saved.class, ID, VARLONG, NODES));

  private JobStateCodec() {}

  public static JobRecord encode(JobState state) {
    ByteWriter out = new ByteWriter().int8(VERSION);
    write(out, state);
    out.bool(state.previous().isPresent());
    state.previous().ifPresent(last -> write(out.bool(last.phase() == Phase.SUCCEEDED), last));
    return new JobRecord(state.phase(), out.toByteArray());
  }

  private static void write(ByteWriter out, JobState state) {
    PLAN.write(out.varint(state.attempt()), state.plan());
    StoreNodeListCodec.write(out, state.nodes().participants());
    StoreNodeListCodec.write(out, state.nodes().retired());
    StoreNodeListCodec.write(out, List.of());
    MASTER.write(out, state.master());
    SAVED.write(out, state.checkpoint());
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
        PLAN.read(in),
        readNodes(in),
        MASTER.read(in),
        SAVED.read(in),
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
}
