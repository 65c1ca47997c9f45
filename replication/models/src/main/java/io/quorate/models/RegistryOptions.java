package io.quorate.models;

import io.quorate.resilience.serving.ServingOptions;
import java.util.Objects;
import java.util.function.Predicate;

/**
 * The settings of a {@link ModelRegistry} on one node.
 *
 * <p>If memory is short, a release without steps may replace its own main version in memory, but
 * only while the model has no calls.
 *
 * <p>Each loaded version reserves the memory that its {@code Model.bytes()} states, or else the
 * size of its files. A version that does not fit is refused. To make room, a replica unloads only
 * idle versions, such as the previous one during a probation. That probation then detects only
 * crashes and a version that fails most calls, and a rollback has to load the previous version
 * first. A gate needs room for one more model beyond the limit.
 *
 * @param serving the memory and the batches of the loaded models
 * @param keep the number of newest versions that a model keeps when this node publishes; at least
 *     1. The main version, the previous one and a candidate stay in addition
 * @param served selects the models that this node loads, by name. A node that only trains or
 *     publishes selects none
 */
public record RegistryOptions(ServingOptions serving, int keep, Predicate<String> served) {
  static final long UNLIMITED_BYTES = 1L << 60;

  public RegistryOptions {
    Objects.requireNonNull(serving, "serving");
    Objects.requireNonNull(served, "served");
    if (keep < 1) {
      throw new IllegalArgumentException("keep must be at least 1, was " + keep);
    }
  }

  /** Serves all models without a memory limit, and keeps five versions of each. */
  public static RegistryOptions defaults() {
    return new RegistryOptions(ServingOptions.memory(UNLIMITED_BYTES), 5, name -> true);
  }

  public RegistryOptions withServing(ServingOptions serving) {
    return new RegistryOptions(serving, keep, served);
  }

  public RegistryOptions withKeep(int keep) {
    return new RegistryOptions(serving, keep, served);
  }

  public RegistryOptions withServed(Predicate<String> served) {
    return new RegistryOptions(serving, keep, served);
  }
}
