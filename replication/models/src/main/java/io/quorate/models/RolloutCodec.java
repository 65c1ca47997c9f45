package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.Probation;
import io.quorate.models.core.RegistryListCodec;
import io.quorate.models.core.RolloutWave;
import io.quorate.models.core.TrialId;
import java.time.Duration;

/**
 * The waves and the probation of a {@link ModelEntry}. They have a key of their own, so nodes of
 * {@code 0f55ed9e} still read and change the entry. Parts that such a change has outdated are
 * ignored.
 *
 * <pre>
 * int8 version, 1
 * bool, then if there is a release: varint id, options,
 *   varint count, for each pilot: text node, int64 process; float64 reach
 * bool, then if there is a probation: varint id, text version, text stable, options, bool tried,
 *   text proven
 * options: as in the entry | varint probationCalls | varint probationTime (ns)
 *   | bool allowsSignatureChange
 * </pre>
 */
final class RolloutCodec {
  private static final int VERSION = 1;

  private RolloutCodec() {}

  static ByteWriter write(ByteWriter out, ModelEntry entry) {
    out.int8(VERSION);
    RegistryListCodec.write(
        out,
        entry.release(),
        release -> {
          writeOptions(out.varint(release.id()), release.options());
          RegistryListCodec.write(
              out,
              release.wave().pilots(),
              pilot -> out.text(pilot.node().value()).int64(pilot.process()));
          out.float64(release.wave().reach());
        });
    RegistryListCodec.write(
        out,
        entry.probation(),
        probation -> {
          TrialId.FORMAT.write(out, probation.trial());
          writeOptions(out, probation.options());
          out.bool(probation.tried()).text(probation.proven());
        });
    return out;
  }

  /** Returns {@code entry} with the parts that {@code in} has. */
  static ModelEntry read(ByteReader in, ModelEntry entry) {
    in.expectVersion(VERSION, "rollout of a model");
    ModelEntry whole = entry;
    if (in.bool()) {
      long id = in.varint();
      ReleaseOptions options = readOptions(in);
      RolloutWave wave =
          new RolloutWave(
              RegistryListCodec.read(
                  in, () -> new RolloutWave.Pilot(NodeId.of(in.text()), in.int64())),
              in.float64());
      whole =
          entry
              .release()
              .filter(release -> release.id() == id)
              .map(release ->
                  entry.withRelease(
                      release.with(options, release.loading() ? wave : RolloutWave.ALL)))
              .orElse(entry);
    }
    return whole.withProbation(
        RegistryListCodec.readOptional(
            in,
            () -> new Probation(TrialId.FORMAT.read(in), readOptions(in), in.bool(), in.text())));
  }

  private static void writeOptions(ByteWriter out, ReleaseOptions options) {
    ModelEntryCodec.writeOptions(out, options);
    out.varint(options.probationCalls()).varint(options.probationTime().toNanos());
    out.bool(options.allowsSignatureChange());
  }

  private static ReleaseOptions readOptions(ByteReader in) {
    return ModelEntryCodec.readOptions(in)
        .withProbation(
            in.varint(Integer.MAX_VALUE, "probationCalls"), Duration.ofNanos(in.varint()))
        .withSignatureChange(in.bool());
  }
}
