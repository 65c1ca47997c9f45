package io.quorate.inference;

import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensors;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.Supplier;

/**
 * The operations of the Open Inference Protocol, independent of their transport. The HTTP server
 * and the gRPC adapter share one service, and thus versions, limits, readiness and metrics.
 * Thread-safe.
 *
 * <p>A transport {@linkplain #begin begins} a call, runs one operation, passes any thrown or later
 * exception to {@link #failed}, and then releases the call.
 *
 * @since 0.2.0
 */
public sealed interface InferenceService permits ModelInferenceService {
  /** The model that a request names, and the version if it names one. */
  record ModelName(String model, Optional<String> version) {}

  /** The metadata of a model. A model that declares no signature has no inputs and outputs here. */
  record Description(List<String> versions, Signature signature) {}

  /**
   * A decoded inference request.
   *
   * @param timeoutMicros the time that the client waits; 0 if it states none
   * @param encoder makes the response from the version that has answered, and its outputs
   * @param <R> the type of the response
   */
  record Request<R>(Tensors inputs, long timeoutMicros, BiFunction<String, Tensors, R> encoder) {}

  /** An HTTP status, with a message that a client may see. */
  record Failure(int status, String message) {}

  /** The limits, the host and the certificate for all transports. */
  InferenceOptions options();

  /** Begins a call for a user, who keeps their version during a release; empty if anonymous. */
  InferenceCall begin(String user);

  /**
   * Returns false once a device is broken, so that only a new process can serve.
   *
   * @since 0.5.0
   */
  boolean isLive();

  /** Tells whether a balancer should send requests to this server. */
  CompletableFuture<Boolean> isReady();

  /** Tells whether a model can answer, and loads it if necessary. */
  CompletableFuture<Boolean> isReady(InferenceCall call, ModelName name);

  /** Makes all transports report "not ready" from now on. Requests are still answered. */
  void beginDrain();

  /** Describes a model, and loads it if necessary. */
  CompletableFuture<Description> describe(InferenceCall call, ModelName name);

  /**
   * Computes the response to a request.
   *
   * @param decoder runs in the calling thread
   * @param encoding encodes small responses; large ones are encoded on threads of the library
   */
  <R> CompletableFuture<R> infer(
      InferenceCall call, ModelName name, Supplier<Request<R>> decoder, Executor encoding);

  /** Logs a failure, counts it if the call is an inference, and returns the client's error. */
  Failure failed(InferenceCall call, boolean isInference, Throwable failure);
}
