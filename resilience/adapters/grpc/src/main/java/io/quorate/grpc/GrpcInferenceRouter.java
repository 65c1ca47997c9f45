package io.quorate.grpc;

import io.grpc.ServerServiceDefinition;
import io.quorate.grpc.protocol.ModelConfigRequest;
import io.quorate.grpc.protocol.ModelConfigResponse;
import io.quorate.grpc.protocol.ModelInferRequest;
import io.quorate.grpc.protocol.ModelInferResponse;
import io.quorate.grpc.protocol.ModelMetadataRequest;
import io.quorate.grpc.protocol.ModelMetadataResponse;
import io.quorate.grpc.protocol.ModelReadyRequest;
import io.quorate.grpc.protocol.ModelReadyResponse;
import io.quorate.grpc.protocol.ServerLiveResponse;
import io.quorate.grpc.protocol.ServerMetadataResponse;
import io.quorate.grpc.protocol.ServerReadyResponse;
import io.quorate.inference.InferenceCall;
import io.quorate.inference.InferenceService;
import io.quorate.inference.InferenceService.ModelName;
import io.quorate.inference.RawTensors;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/** Maps the methods of the gRPC service to the operations of the protocol. Thread-safe. */
final class GrpcInferenceRouter {
  static final String SERVICE = "inference.GRPCInferenceService";
  static final String INFER = "ModelInfer";

  private final InferenceService service;
  private final Executor encoding;
  private final BoundedParser parser;

  GrpcInferenceRouter(InferenceService service, Executor encoding) {
    this.service = service;
    this.encoding = encoding;
    this.parser = new BoundedParser(service.options().maxRequestBytes());
  }

  ServerServiceDefinition definition() {
    ServerMetadataResponse server = GrpcMetadataBuilder.server();
    ServerServiceDefinition.Builder methods = ServerServiceDefinition.builder(SERVICE);
    add(methods, "ServerLive", (call, bytes) -> CompletableFuture.completedFuture(serverLive()));
    add(methods, "ServerReady", (call, bytes) -> serverReady());
    add(methods, "ServerMetadata", (call, bytes) -> CompletableFuture.completedFuture(server));
    add(methods, "ModelReady", this::modelReady);
    add(methods, "ModelMetadata", this::modelMetadata);
    add(methods, "ModelConfig", this::modelConfig);
    add(methods, INFER, this::infer);
    return methods.build();
  }

  private void add(
      ServerServiceDefinition.Builder methods, String name, UnaryCall.Handler handler) {
    methods.addMethod(
        GrpcPayload.method(name),
        (stream, headers) -> new UnaryCall(service, stream, headers, handler).start());
  }

  private ServerLiveResponse serverLive() {
    return ServerLiveResponse.newBuilder().setLive(service.isLive()).build();
  }

  private CompletableFuture<ServerReadyResponse> serverReady() {
    return service
        .isReady()
        .thenApply(ready -> ServerReadyResponse.newBuilder().setReady(ready).build());
  }

  /** Clients poll this method, and expect "not ready" for a model that is missing or broken. */
  private CompletableFuture<ModelReadyResponse> modelReady(InferenceCall call, byte[] bytes) {
    ModelReadyRequest request = parser.parse(call, bytes, ModelReadyRequest.newBuilder()).build();
    return service
        .isReady(call, name(request.getName(), request.getVersion()))
        .exceptionally(failure -> {
          service.failed(call, false, failure);
          return false;
        })
        .thenApply(ready -> ModelReadyResponse.newBuilder().setReady(ready).build());
  }

  private CompletableFuture<ModelMetadataResponse> modelMetadata(InferenceCall call, byte[] bytes) {
    ModelMetadataRequest request =
        parser.parse(call, bytes, ModelMetadataRequest.newBuilder()).build();
    return service
        .describe(call, name(request.getName(), request.getVersion()))
        .thenApply(found -> GrpcMetadataBuilder.metadata(request.getName(), found));
  }

  private CompletableFuture<ModelConfigResponse> modelConfig(InferenceCall call, byte[] bytes) {
    ModelConfigRequest request = parser.parse(call, bytes, ModelConfigRequest.newBuilder()).build();
    return service
        .describe(call, name(request.getName(), request.getVersion()))
        .thenApply(found -> GrpcMetadataBuilder.config(request.getName(), found.signature()));
  }

  private CompletableFuture<ModelInferResponse> infer(InferenceCall call, byte[] bytes) {
    ModelInferRequest request = parser.parse(call, bytes, ModelInferRequest.newBuilder()).build();
    RawTensors inputs = new RawTensors(call, service.options());
    Supplier<InferenceService.Request<ModelInferResponse>> decoder =
        () -> InferRequestDecoder.decode(request, inputs, UnaryCall.remainingMicros());
    ModelName name = name(request.getModelName(), request.getModelVersion());
    return service.<ModelInferResponse>infer(call, name, () -> call.decode(decoder), encoding);
  }

  private static ModelName name(String model, String version) {
    return new ModelName(model, version.isEmpty() ? Optional.empty() : Optional.of(version));
  }
}
