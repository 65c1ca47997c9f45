package io.quorate.models;

import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.field;
import static io.quorate.core.codec.format.Formats.mapped;
import static io.quorate.core.codec.format.Formats.oneOf;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.versioned;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.Codec;
import io.quorate.models.ModelResults.Decision;
import io.quorate.models.core.ModelEntry;
import java.time.Instant;
import java.util.List;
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
  private static final Codec<GateVerdict> FORMAT = describe();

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
    return FORMAT.encode(this);
  }

  static GateVerdict decode(byte[] bytes) {
    return FORMAT.read(new ByteReader(bytes));
  }

  private static Codec<GateVerdict> describe() {
    Codec<Decision> decision = oneOf("decision", List.of(Decision.values()));
    Codec<Instant> time = mapped(INT64, Instant::ofEpochMilli, Instant::toEpochMilli);
    Codec<OptionalDouble> score =
        field(
            (out, its) ->
                its.ifPresentOrElse(v -> out.bool(true).float64(v), () -> out.bool(false)),
            in -> in.bool() ? OptionalDouble.of(in.float64()) : OptionalDouble.empty());
    Codec<?> gate =
        record(lookup(), ModelResults.Gate.class, TEXT, decision, time, TEXT, score, score);
    return versioned(1, "verdict of a gate", record(lookup(), GateVerdict.class, gate, INT64));
  }
}
