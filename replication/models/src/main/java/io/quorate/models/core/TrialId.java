package io.quorate.models.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;

/**
 * Identifies the comparison of two versions of a model, from the first wave to the end of
 * probation.
 *
 * @param version the version on trial
 * @param stable the version that it is compared with; empty for the first version of a model
 */
public record TrialId(long release, String version, String stable) {
  public void write(ByteWriter out) {
    out.varint(release).text(version).text(stable);
  }

  public static TrialId read(ByteReader in) {
    return new TrialId(in.varint(), in.text(), in.text());
  }
}
