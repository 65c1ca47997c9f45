package io.quorate.models;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.models.ModelResults.Decision;
import io.quorate.models.core.ModelEntry;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalDouble;

/**
 * The stored decision about a version at a gate. It outlives the model's history and the version's
 * files, since the name of a version stands for the same content for ever.
 *
 * <pre>
 * int8 version, 1 | text version | int8 decision | int64 wallMillis | text detail
 * twice: bool, then float64 if there is a score | int64 refusalMillis
 * </pre>
 *
 * @param refusalMillis the time of the last refusal in the history that this verdict covers; 0 if
 *     there is none
 */
record GateVerdict(ModelResults.Gate gate, long refusalMillis) {
  private static final int VERSION = 1;

  /**
   * The present verdict on a version. Nodes of 0.4.0 record a refusal only in the history, and
   * release a refused version without lifting its refusal.
   */
  static Optional<GateVerdict> of(ModelEntry entry, String version, Optional<GateVerdict> stored) {
    Optional<GateVerdict> verdict = stored;
    boolean isReleased = false;
    for (ModelEntry.Event event : entry.history().reversed()) {
      if (!event.version().equals(version)) {
        continue;
      }
      isReleased |=
          event.kind() == ModelEntry.Kind.RELEASED || event.kind() == ModelEntry.Kind.SPLIT;
      if (event.isGateRefusal()) {
        if (stored.filter(known -> known.refusalMillis == event.wallMillis()).isEmpty()) {
          verdict = Optional.of(ofRefusal(event));
        }
        return isReleased && verdict.orElseThrow().is(Decision.REFUSED)
            ? Optional.of(overridden(version, verdict, "by a release", event.wallMillis()))
            : verdict;
      }
    }
    return verdict;
  }

  private static GateVerdict ofRefusal(ModelEntry.Event event) {
    return new GateVerdict(
        new ModelResults.Gate(
            event.version(),
            Decision.REFUSED,
            Instant.ofEpochMilli(event.wallMillis()),
            event.detail(),
            OptionalDouble.empty(),
            OptionalDouble.empty()),
        event.wallMillis());
  }

  /** The verdict after an override, which keeps the former scores. */
  static GateVerdict overridden(
      String version, Optional<GateVerdict> former, String origin, long wallMillis) {
    Optional<ModelResults.Gate> gate = former.map(GateVerdict::gate);
    return new GateVerdict(
        new ModelResults.Gate(
            version,
            Decision.OVERRIDDEN,
            Instant.ofEpochMilli(wallMillis),
            origin + gate.map(scored -> ", after " + scored.detail()).orElse(""),
            gate.map(ModelResults.Gate::score).orElseGet(OptionalDouble::empty),
            gate.map(ModelResults.Gate::mainScore).orElseGet(OptionalDouble::empty)),
        former.map(GateVerdict::refusalMillis).orElse(0L));
  }

  boolean is(Decision decision) {
    return gate.decision() == decision;
  }

  byte[] encode() {
    ByteWriter out = new ByteWriter().int8(VERSION).text(gate.version());
    out.int8(gate.decision().ordinal()).int64(gate.time().toEpochMilli()).text(gate.detail());
    gate.score().ifPresentOrElse(score -> out.bool(true).float64(score), () -> out.bool(false));
    gate.mainScore().ifPresentOrElse(score -> out.bool(true).float64(score), () -> out.bool(false));
    return out.int64(refusalMillis).toByteArray();
  }

  static GateVerdict decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "verdict of a gate");
    Decision[] decisions = Decision.values();
    return new GateVerdict(
        new ModelResults.Gate(
            in.text(),
            decisions[in.varint(decisions.length - 1, "decision")],
            Instant.ofEpochMilli(in.int64()),
            in.text(),
            readScore(in),
            readScore(in)),
        in.int64());
  }

  private static OptionalDouble readScore(ByteReader in) {
    return in.bool() ? OptionalDouble.of(in.float64()) : OptionalDouble.empty();
  }
}
