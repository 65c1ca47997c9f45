package io.quorate.models;

import static io.quorate.core.codec.format.Formats.FLOAT64;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.list;
import static io.quorate.core.codec.format.Formats.oneOf;
import static io.quorate.core.codec.format.Formats.record;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.RolloutWave;
import io.quorate.models.core.VersionRollout;
import io.quorate.replication.checkpoint.CheckpointId;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The value of a model in the store. An absent version is an empty text. {@link RolloutCodec} has
 * the waves and the probation.
 *
 * <pre>
 * int8 version, 1 | text name | text main | text previous | varint releases
 * varint count, then for each version: text version, text checkpoint
 * bool, then if there is a release: text version, bool stays, bool loading, float64 percent,
 *   varint count, float64 for each step, varint stepTime (ns), varint minCalls,
 *   float64 maxSlowdown, varint patience (ns)
 * varint count, then for each event: int64 wallMillis, int8 kind, text version, text detail
 * </pre>
 */
enum ModelEntryCodec implements Codec<ModelEntry> {
  INSTANCE;

  private static final int VERSION = 1;
  private static final Codec<List<Double>> STEPS = list("steps", 8, FLOAT64);
  private static final Codec<ModelEntry.Kind> KIND =
      oneOf("kind", List.of(ModelEntry.Kind.values()));
  private static final Codec<List<ModelEntry.Event>> HISTORY =
      list("events", 11, record(lookup(), ModelEntry.Event.class, INT64, KIND, TEXT, TEXT));

  @Override
  public void write(ByteWriter out, ModelEntry entry) {
    out.int8(VERSION).text(entry.name());
    out.text(entry.main().orElse("")).text(entry.previous().orElse("")).varint(entry.releases());
    out.varint(entry.versions().size());
    entry.versions().forEach((version, files) -> out.text(version).text(files.toString()));
    out.bool(entry.release().isPresent());
    entry.release().ifPresent(release -> writeRelease(out, release));
    HISTORY.write(out, entry.history());
  }

  private static void writeRelease(ByteWriter out, VersionRollout release) {

    out.text(release.version()).bool(release.stays()).bool(release.loading());
    writeOptions(out.float64(release.percent()), release.options());
  }

  static void writeOptions(ByteWriter out, ReleaseOptions options) {
    STEPS.write(out, options.steps());
    out.varint(options.stepTime().toNanos()).varint(options.minCalls());
    out.float64(options.maxSlowdown()).varint(options.patience().toNanos());
  }

  @Override
  public ModelEntry read(ByteReader in) {
    in.expectVersion(VERSION, "model");
    String name = in.text();
    Optional<String> main = Optional.of(in.text()).filter(text -> !text.isEmpty());
    Optional<String> previous = Optional.of(in.text()).filter(text -> !text.isEmpty());
    long releases = in.varint();
    Map<String, CheckpointId> versions = new LinkedHashMap<>();
    for (int left = in.count(2, "versions"); left > 0; left--) {
      versions.put(in.text(), CheckpointId.parse(in.text()));
    }
    Optional<VersionRollout> release =
        in.bool() ? Optional.of(readRelease(in, releases)) : Optional.empty();
    return new ModelEntry(
        name, versions, main, previous, release, releases, HISTORY.read(in), Optional.empty());
  }

  private static VersionRollout readRelease(ByteReader in, long id) {
    String version = in.text();
    boolean stays = in.bool();
    boolean loading = in.bool();
    double percent = in.float64();
    RolloutWave wave = percent > 0 ? RolloutWave.ALL : RolloutWave.NONE;
    return new VersionRollout(id, version, readOptions(in), stays, loading, percent, wave);
  }

  static ReleaseOptions readOptions(ByteReader in) {
    return new ReleaseOptions(
        STEPS.read(in),
        Duration.ofNanos(in.varint()),
        in.varint(Integer.MAX_VALUE, "minCalls"),
        in.float64(),
        Duration.ofNanos(in.varint()),
        10_000,
        Duration.ofMinutes(10),
        false);
  }
}
