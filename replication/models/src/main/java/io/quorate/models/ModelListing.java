package io.quorate.models;

import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.sortedMap;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.models.core.ModelEntry;
import java.util.Map;

/**
 * One model in a replica's copy of the catalog.
 *
 * @param revision the version of the entry's key in the store
 * @param digests the {@linkplain ModelVersionManifest#digest digest} of each version in use
 */
record ModelListing(ModelEntry entry, long revision, Map<String, String> digests) {
  private static final Codec<Map<String, String>> DIGESTS = sortedMap("digests", 2, TEXT, TEXT);

  String name() {
    return entry.name();
  }

  /** Writes {@code rollout | varint revision | list of (text version, text digest)}. */
  void writeAfterEntry(ByteWriter out) {
    DIGESTS.write(RolloutCodec.write(out, entry).varint(revision), digests);
  }

  static ModelListing readAfter(ModelEntry entry, ByteReader in) {
    // These names become paths.
    entry.inUse().forEach(version -> ModelNameValidator.check(entry.name(), version));
    ModelEntry whole = RolloutCodec.read(in, entry);
    whole.fallback().ifPresent(version -> ModelNameValidator.check(entry.name(), version));
    return new ModelListing(whole, in.varint(), DIGESTS.read(in));
  }
}
