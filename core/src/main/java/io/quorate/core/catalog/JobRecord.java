package io.quorate.core.catalog;

import java.util.Arrays;
import java.util.Objects;

/**
 * The agreed state of a job.
 *
 * @param phase {@code ACTIVE}, {@code SUCCEEDED} or {@code FAILED}
 * @param detail at most 64 KiB in the job's own format, such as a fencing token and a checkpoint
 * @since 0.2.0
 */
@SuppressWarnings("ArrayRecordComponent") // The array is copied, and compared by content.
public record JobRecord(Phase phase, byte[] detail) {
  private static final int MAX_DETAIL_BYTES = 64 << 10;

  public JobRecord {
    if (Objects.requireNonNull(phase, "phase") == Phase.CREATING || phase.isDropped()) {
      throw new IllegalArgumentException("phase must be ACTIVE, SUCCEEDED or FAILED, was " + phase);
    }
    if (detail.length > MAX_DETAIL_BYTES) {
      throw new IllegalArgumentException(
          "detail must have at most " + MAX_DETAIL_BYTES + " bytes, had " + detail.length);
    }
    detail = detail.clone();
  }

  @Override
  public byte[] detail() {
    return detail.clone();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof JobRecord job
        && phase == job.phase
        && Arrays.equals(detail, job.detail);
  }

  @Override
  public int hashCode() {
    return 31 * phase.name().hashCode() + Arrays.hashCode(detail);
  }

  @Override
  public String toString() {
    return phase + " with " + detail.length + " bytes";
  }
}
