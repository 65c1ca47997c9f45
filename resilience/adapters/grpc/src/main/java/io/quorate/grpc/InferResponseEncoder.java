package io.quorate.grpc;

import com.google.protobuf.UnsafeByteOperations;
import io.quorate.grpc.protocol.ModelInferResponse;
import io.quorate.grpc.protocol.ModelInferResponse.InferOutputTensor;
import io.quorate.inference.RawTensors;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.Arrays;
import java.util.List;
import java.util.Set;

/**
 * The parts of a request that determine its response.
 *
 * @param outputs the outputs that the request names; empty for all
 * @param isRaw true if the request has raw contents
 */
record InferResponseEncoder(String model, String id, List<String> outputs, boolean isRaw) {
  ModelInferResponse encode(String version, Tensors answer) {
    Set<String> all = answer.byName().keySet();
    List<String> names = outputs.isEmpty() ? List.copyOf(all) : outputs;
    // The protocol does not allow both forms in one message.
    boolean isTyped = !isRaw;
    for (String name : names) {
      if (!all.contains(name)) {
        throw new IllegalArgumentException("output must be one of " + all + ", was " + name);
      }
      isTyped &= TensorContentsCodec.supports(answer.get(name).type());
    }
    ModelInferResponse.Builder response =
        ModelInferResponse.newBuilder().setModelName(model).setModelVersion(version).setId(id);
    for (String name : names) {
      Tensor tensor = answer.get(name);
      InferOutputTensor.Builder output =
          InferOutputTensor.newBuilder().setName(name).setDatatype(tensor.type().name());
      Arrays.stream(tensor.shape()).forEach(output::addShape);
      byte[] bytes = RawTensors.bytes(tensor);
      if (isTyped) {
        output.setContents(TensorContentsCodec.fromRaw(bytes, tensor.type()));
      } else {
        response.addRawOutputContents(UnsafeByteOperations.unsafeWrap(bytes));
      }
      response.addOutputs(output);
    }
    return response.build();
  }
}
