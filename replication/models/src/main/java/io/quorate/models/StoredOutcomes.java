package io.quorate.models;

import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.sortedMap;
import static io.quorate.core.codec.format.Formats.versioned;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.Codec;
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
  private static final Codec<Upload> UPLOAD = record(lookup(), Upload.class, VARLONG, VARLONG);
  private static final Codec<StoredOutcomes> FORMAT =
      versioned(
          1,
          "outcomes of a trial",
          record(
              lookup(),
              StoredOutcomes.class,
              TrialId.FORMAT,
              VARLONG,
              OutcomeTallyCodec.FORMAT,
              sortedMap("senders", 10, INT64, UPLOAD)));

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
    return FORMAT.encode(this);
  }

  static StoredOutcomes decode(byte[] bytes) {
    return FORMAT.read(new ByteReader(bytes));
  }
}
