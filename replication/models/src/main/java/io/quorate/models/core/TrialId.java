package io.quorate.models.core;

import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.record;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.Codec;

/**
 * Identifies the comparison of two versions of a model, from the first wave to the end of
 * probation.
 *
 * @param version the version on trial
 * @param stable the version that it is compared with; empty for the first version of a model
 */
public record TrialId(long release, String version, String stable) {
  public static final Codec<TrialId> FORMAT = record(lookup(), TrialId.class, VARLONG, TEXT, TEXT);
}
