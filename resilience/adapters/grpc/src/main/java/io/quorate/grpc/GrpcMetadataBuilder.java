package io.quorate.grpc;

import io.quorate.grpc.protocol.DataType;
import io.quorate.grpc.protocol.ModelConfig;
import io.quorate.grpc.protocol.ModelConfigResponse;
import io.quorate.grpc.protocol.ModelMetadataResponse;
import io.quorate.grpc.protocol.ModelMetadataResponse.TensorMetadata;
import io.quorate.grpc.protocol.ServerMetadataResponse;
import io.quorate.inference.InferenceService;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import java.util.Objects;

/** Builds the metadata of the server and of a model, and a model's configuration for Triton. */
final class GrpcMetadataBuilder {
  private GrpcMetadataBuilder() {}

  static ServerMetadataResponse server() {
    String version = GrpcMetadataBuilder.class.getPackage().getImplementationVersion();
    return ServerMetadataResponse.newBuilder()
        .setName("quorate")
        .setVersion(Objects.requireNonNullElse(version, "unknown"))
        .addExtensions("model_configuration")
        .build();
  }

  static ModelMetadataResponse metadata(String model, InferenceService.Description description) {
    Signature signature = description.signature();
    return ModelMetadataResponse.newBuilder()
        .setName(model)
        .addAllVersions(description.versions())
        .setPlatform(signature.platform())
        .addAllInputs(signature.inputs().stream().map(GrpcMetadataBuilder::tensor).toList())
        .addAllOutputs(signature.outputs().stream().map(GrpcMetadataBuilder::tensor).toList())
        .build();
  }

  private static TensorMetadata tensor(Signature.Port port) {
    return TensorMetadata.newBuilder()
        .setName(port.name())
        .setDatatype(port.type().name())
        .addAllShape(port.shape())
        .build();
  }

  /** The dimensions include the rows, which Triton expresses by omitting the size of batches. */
  static ModelConfigResponse config(String model, Signature signature) {
    ModelConfig.Builder config =
        ModelConfig.newBuilder().setName(model).setPlatform(signature.platform());
    for (Signature.Port in : signature.inputs()) {
      config.addInputBuilder().setName(in.name()).setDataType(type(in)).addAllDims(in.shape());
    }
    for (Signature.Port out : signature.outputs()) {
      config.addOutputBuilder().setName(out.name()).setDataType(type(out)).addAllDims(out.shape());
    }
    return ModelConfigResponse.newBuilder().setConfig(config).build();
  }

  private static DataType type(Signature.Port port) {
    return port.type() == Tensor.Type.BYTES
        ? DataType.TYPE_STRING
        : DataType.valueOf("TYPE_" + port.type());
  }
}
