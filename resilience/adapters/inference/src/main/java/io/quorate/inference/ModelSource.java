package io.quorate.inference;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.ModelServer;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The serving state behind an {@link InferenceServer}: the versions of each model, and the one that
 * answers a user. A loader and a cluster's registry are two sources of it. Methods must be
 * thread-safe and must not block. A {@link java.nio.file.NoSuchFileException} means status 404.
 *
 * @param <I> the type of inputs
 * @param <O> the type of answers
 */
public interface ModelSource<I, O> {
  /**
   * A model's answer, with the version that has computed it.
   *
   * @param receipt identifies the answer for {@link #reportOutcome}; empty if no outcome is wanted
   */
  record Answer<O>(String version, O value, String receipt) {
    /** Creates an answer without a receipt. */
    public Answer(String version, O value) {
      this(version, value, "");
    }
  }

  /** The state that {@link ModelServer#serving} keeps. Makes the server follow its loader. */
  static <I, O> ModelSource<I, O> of(ModelServer<I, O> server) {
    return new LoaderModelSource<>(server);
  }

  /** The server that holds the loaded versions. */
  ModelServer<I, O> server();

  /** Tells whether a balancer should send requests to this replica. */
  CompletableFuture<Boolean> isReady();

  /** The versions that a request may name; empty if they are unknown. */
  CompletableFuture<List<String>> versions(String model);

  /** Returns whether a request that names this version is passed to the {@link #server}. */
  boolean offers(String model, String version);

  /**
   * The loaded version for a request that names none.
   *
   * @param user the value of the header {@code Quorate-User}; empty without one
   */
  CompletableFuture<String> versionOf(String model, String user);

  /**
   * Answers a request that names no version.
   *
   * @param version the result of {@link #versionOf}; a source may let another version answer
   */
  CompletableFuture<Answer<O>> answer(
      String model, String version, String user, I input, Deadline deadline);

  /**
   * Records how an answer turned out. By default, refuses with status 403.
   *
   * @return false if the outcome was not counted
   * @since 0.4.0
   */
  default boolean reportOutcome(String model, String receipt, double outcome) {
    throw InferenceCall.refusal(
        403, "outcomes are off; enable them with --outcomes or RegistrySource.withOutcomes");
  }
}
