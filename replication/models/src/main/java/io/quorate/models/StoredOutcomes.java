package io.quorate.models;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.models.core.OutcomeJudge;
import io.quorate.models.core.OutcomeTally;
import io.quorate.models.core.TrialId;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The sums of one trial in the store. Immutable.
 *
 * <pre>
 * int8 version, 1 | varint release | text version | text stable | varint updatedSeconds | tally
 * varint count, then for each sender: int64 id, varint sequence, varint wallSeconds
 * </pre>
 *
 * @param senders the last upload of each sender that the tally includes
 */
record StoredOutcomes(
    TrialId trial, long updatedSeconds, OutcomeTally tally, SortedMap<Long, Upload> senders) {
  private static final int VERSION = 1;

  /** The time for which a silent sender is remembered. */
  private static final long MEMORY_SECONDS = 86_400;

  record Upload(long sequence, long wallSeconds) {}

  static StoredOutcomes empty(TrialId trial) {
    return new StoredOutcomes(trial, 0, OutcomeTally.NONE, new TreeMap<>());
  }

  /**
   * Adds the uploads that are not included yet. An old upload of an unknown sender is left out,
   * since it may have been added before the sender was dropped.
   */
  StoredOutcomes plus(List<RegistryMessage.Outcomes> uploads, long nowSeconds) {
    SortedMap<Long, Upload> next = new TreeMap<>(senders);
    next.values().removeIf(last -> nowSeconds - last.wallSeconds > MEMORY_SECONDS);
    OutcomeTally added = OutcomeTally.NONE;
    for (RegistryMessage.Outcomes upload : uploads) {
      Upload last = next.get(upload.sender());
      if (last == null
          ? nowSeconds - upload.wallSeconds() < MEMORY_SECONDS / 2
          : upload.sequence() > last.sequence) {
        next.put(upload.sender(), new Upload(upload.sequence(), nowSeconds));
        added = added.plus(upload.tally(), nowSeconds);
      }
    }
    return new StoredOutcomes(trial, nowSeconds, tally.plus(added, nowSeconds), next);
  }

  /**
   * The figures of both versions, the stable one first.
   *
   * @param isRunning false after the trial's end, from which on no outcome arrives
   */
  List<ModelResults.Outcomes> summaries(boolean isRunning, long nowSeconds) {
    long seconds = isRunning ? nowSeconds : updatedSeconds + 1;
    List<ModelResults.Outcomes> rows = new ArrayList<>();
    for (boolean isOnTrial : new boolean[] {false, true}) {
      OutcomeJudge.summary(tally, isOnTrial, seconds)
          .map(found ->
              new ModelResults.Outcomes(
                  trial.release(),
                  isRunning,
                  isOnTrial ? trial.version() : trial.stable(),
                  found.count(),
                  found.mean(),
                  found.margin().map(OptionalDouble::of).orElseGet(OptionalDouble::empty)))
          .ifPresent(rows::add);
    }
    return rows;
  }

  byte[] encode() {
    ByteWriter out = new ByteWriter().int8(VERSION);
    trial.write(out);
    OutcomeTallyCodec.write(out.varint(updatedSeconds), tally);
    out.varint(senders.size());
    senders.forEach((id, last) -> out.int64(id).varint(last.sequence).varint(last.wallSeconds));
    return out.toByteArray();
  }

  static StoredOutcomes decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "outcomes of a trial");
    TrialId trial = TrialId.read(in);
    long updatedSeconds = in.varint();
    OutcomeTally tally = OutcomeTallyCodec.read(in);
    SortedMap<Long, Upload> senders = new TreeMap<>();
    for (int left = in.count(10, "senders"); left > 0; left--) {
      senders.put(in.int64(), new Upload(in.varint(), in.varint()));
    }
    return new StoredOutcomes(trial, updatedSeconds, tally, senders);
  }
}
