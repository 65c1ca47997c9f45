package io.quorate.grpc;

import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.ServerCall;
import io.grpc.ServerServiceDefinition;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthCheckResponse;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.quorate.inference.InferenceCall;
import io.quorate.inference.InferenceService;
import io.quorate.resilience.RealTime;
import java.util.concurrent.CompletableFuture;

/**
 * Reports the server's readiness by {@code grpc.health.v1}. Thread-safe.
 *
 * <p>The implementation in grpc-java is not used: it needs every change pushed to it, and its
 * watches never end, which would delay a drain.
 */
final class HealthService {
  static final String SERVICE = "grpc.health.v1.Health";

  private static final long POLL_NANOS = 500_000_000L;

  private final InferenceService service;
  private final BoundedParser parser;
  private volatile boolean isClosed;

  HealthService(InferenceService service) {
    this.service = service;
    this.parser = new BoundedParser(service.options().maxRequestBytes());
  }

  ServerServiceDefinition definition() {
    return ServerServiceDefinition.builder(SERVICE)
        .addMethod(
            GrpcPayload.method(SERVICE, "Check", MethodType.UNARY),
            (stream, headers) -> new UnaryCall(service, stream, headers, this::check).start())
        .addMethod(
            GrpcPayload.method(SERVICE, "Watch", MethodType.SERVER_STREAMING),
            (stream, headers) -> new StatusWatch(stream, headers).responses.start())
        .build();
  }

  /** Ends each watch at its next poll. */
  void close() {
    isClosed = true;
  }

  private CompletableFuture<HealthCheckResponse> check(InferenceCall call, byte[] request) {
    if (!namesThisServer(call, request)) {
      throw InferenceCall.refusal(
          404, "the service must be empty or " + GrpcInferenceRouter.SERVICE);
    }
    return readiness().thenApply(HealthService::response);
  }

  private boolean namesThisServer(InferenceCall call, byte[] request) {
    String name = parser.parse(call, request, HealthCheckRequest.newBuilder()).getService();
    return name.isEmpty() || name.equals(GrpcInferenceRouter.SERVICE);
  }

  private CompletableFuture<ServingStatus> readiness() {
    return service
        .isReady()
        .thenApply(isReady -> isReady ? ServingStatus.SERVING : ServingStatus.NOT_SERVING);
  }

  private static HealthCheckResponse response(ServingStatus status) {
    return HealthCheckResponse.newBuilder().setStatus(status).build();
  }

  /** Sends the status, and then each change. Each poll begins after the previous one has ended. */
  private final class StatusWatch {
    final UnaryCall responses;
    private final CompletableFuture<HealthCheckResponse> last = new CompletableFuture<>();
    private volatile ServingStatus sent = ServingStatus.UNKNOWN;

    StatusWatch(ServerCall<GrpcPayload, GrpcPayload> stream, Metadata headers) {
      this.responses = new UnaryCall(service, stream, headers, this::begin);
    }

    private CompletableFuture<HealthCheckResponse> begin(InferenceCall call, byte[] request) {
      boolean isKnown = namesThisServer(call, request);
      // A watch outlives its request, and must not hold the request's share of the memory.
      call.release();
      poll(Context.current(), isKnown);
      return last;
    }

    private void poll(Context context, boolean isKnown) {
      if (isClosed || context.isCancelled()) {
        last.complete(response(ServingStatus.NOT_SERVING));
        return;
      }
      CompletableFuture<ServingStatus> status =
          isKnown ? readiness() : CompletableFuture.completedFuture(ServingStatus.SERVICE_UNKNOWN);
      status
          .thenAccept(now -> {
            if (now != sent) {
              sent = now;
              responses.send(response(now).toByteArray());
            }
            RealTime.timer().schedule(POLL_NANOS, () -> poll(context, isKnown));
          })
          .exceptionally(failure -> {
            last.completeExceptionally(failure);
            return null;
          });
    }
  }
}
