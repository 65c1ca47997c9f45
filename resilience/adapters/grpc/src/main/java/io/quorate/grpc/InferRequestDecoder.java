package io.quorate.grpc;

import io.quorate.grpc.protocol.InferParameter;
import io.quorate.grpc.protocol.ModelInferRequest;
import io.quorate.grpc.protocol.ModelInferRequest.InferInputTensor;
import io.quorate.grpc.protocol.ModelInferResponse;
import io.quorate.inference.InferenceService;
import io.quorate.inference.RawTensors;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;

/** Checks an inference request, and converts its inputs. */
final class InferRequestDecoder {
  private static final int MAX_OUTPUTS = 1_024;
  private static final int MAX_NAME = 1_024;

  private InferRequestDecoder() {}

  /** The result does not refer to the request, so the request's memory is free afterwards. */
  static InferenceService.Request<ModelInferResponse> decode(
      ModelInferRequest request, RawTensors inputs, long remainingMicros) {
    int rawCount = request.getRawInputContentsCount();
    if (rawCount > 0 && rawCount != request.getInputsCount()) {
      throw new IllegalArgumentException(
          "raw_input_contents must have one entry for each of the %s inputs, had %s"
              .formatted(request.getInputsCount(), rawCount));
    }
    for (int i = 0; i < request.getInputsCount(); i++) {
      int index = i;
      InferInputTensor input = request.getInputs(i);
      requireSupported(input.getParametersMap());
      inputs.add(
          input.getName(),
          input.getDatatype(),
          input.getShapeList(),
          (type, count) ->
              rawCount > 0
                  ? raw(request, index)
                  : TensorContentsCodec.toRaw(input.getContents(), type, count));
    }
    List<String> outputs = outputs(request);
    InferResponseEncoder form =
        new InferResponseEncoder(
            request.getModelName(), name("id", request.getId()), outputs, rawCount > 0);
    long micros = Math.min(remainingMicros, timeoutMicros(request));
    return new InferenceService.Request<>(
        inputs.tensors().withRequestedOutputs(outputs), micros, form::encode);
  }

  private static ByteBuffer raw(ModelInferRequest request, int index) {
    if (request.getInputs(index).getContents().getSerializedSize() > 0) {
      throw new IllegalArgumentException("contents must be empty with raw_input_contents");
    }
    return request.getRawInputContents(index).asReadOnlyByteBuffer();
  }

  private static List<String> outputs(ModelInferRequest request) {
    if (request.getOutputsCount() > MAX_OUTPUTS) {
      throw new IllegalArgumentException(
          "outputs must be at most " + MAX_OUTPUTS + ", were " + request.getOutputsCount());
    }
    request.getOutputsList().forEach(output -> requireSupported(output.getParametersMap()));
    return request.getOutputsList().stream()
        .map(output -> name("the name of an output", output.getName()))
        .distinct()
        .toList();
  }

  private static String name(String field, String value) {
    if (value.length() > MAX_NAME) {
      throw new IllegalArgumentException(
          field + " must have at most " + MAX_NAME + " characters, had " + value.length());
    }
    return value;
  }

  /** Ignoring these extensions of Triton would give the client an answer that it cannot use. */
  private static void requireSupported(Map<String, InferParameter> parameters) {
    if (parameters.containsKey("shared_memory_region")) {
      throw new IllegalArgumentException("the parameter shared_memory_region is not supported");
    }
    if (size(parameters, "classification") > 0) {
      throw new IllegalArgumentException("the parameter classification is not supported");
    }
  }

  private static long timeoutMicros(ModelInferRequest request) {
    long micros = size(request.getParametersMap(), "timeout");
    return micros == 0 ? Long.MAX_VALUE : micros;
  }

  /** The value of a parameter that must not be negative; 0 if it is absent. */
  private static long size(Map<String, InferParameter> parameters, String key) {
    InferParameter value = parameters.get(key);
    if (value == null) {
      return 0;
    }
    if (!value.hasInt64Param() && !value.hasUint64Param()) {
      throw new IllegalArgumentException(
          key + " must be an integer, was " + value.getParameterChoiceCase());
    }
    long size = value.hasInt64Param() ? value.getInt64Param() : value.getUint64Param();
    if (size < 0) {
      throw new IllegalArgumentException(key + " must be 0 to 2^63 - 1, was " + size);
    }
    return size;
  }
}
