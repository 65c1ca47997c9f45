package io.quorate.replication.training;

import java.util.Objects;
import java.util.Optional;

/**
 * The result of a job that has ended.
 *
 * @param steps done in all, including those before a restart
 * @param parameters the model; one array for all callers that ask for the report
 * @param digest SHA-256 over steps, parameters and optimizer state: equal for equal bits
 * @param saveFailure the reason why the last checkpoint could not be saved until now; empty if it
 *     was saved, or if the job has no store. The save is repeated until {@link
 *     TrainingMaster#close}; {@link TrainingListener#onCheckpoint} tells when it has succeeded
 */
public record TrainingReport(
    long steps, float[] parameters, String digest, Optional<String> saveFailure) {
  public TrainingReport {
    Objects.requireNonNull(saveFailure, "saveFailure");
  }
}
