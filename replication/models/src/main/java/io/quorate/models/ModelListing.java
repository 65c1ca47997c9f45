package io.quorate.models;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.RegistryListCodec;
import java.util.Map;
import java.util.TreeMap;

/**
 * One model in a replica's copy of the catalog.
 *
 * @param revision the version of the entry's key in the store
 * @param digests the {@linkplain ModelVersionManifest#digest digest} of each version in use
 */
record ModelListing(ModelEntry entry, long revision, Map<String, String> digests) {
  String name() {
    return entry.name();
  }

  /** Writes {@code rollout | varint revision | list of (text version, text digest)}. */
  void writeAfterEntry(ByteWriter out) {
    RolloutCodec.write(out, entry).varint(revision);
    RegistryListCodec.write(
        out,
        new TreeMap<>(digests).entrySet(),
        each -> out.text(each.getKey()).text(each.getValue()));
  }

  static ModelListing readAfter(ModelEntry entry, ByteReader in) {
    // These names become paths.
    entry.inUse().forEach(version -> ModelNameValidator.check(entry.name(), version));
    ModelEntry whole = RolloutCodec.read(in, entry);
    whole.fallback().ifPresent(version -> ModelNameValidator.check(entry.name(), version));
    long revision = in.varint();
    Map<String, String> digests = new TreeMap<>();
    for (int left = in.count(2, "digests"); left > 0; left--) {
      digests.put(in.text(), in.text());
    }
    return new ModelListing(whole, revision, digests);
  }
}
