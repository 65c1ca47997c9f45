package io.quorate.onnx;

import ai.onnxruntime.OrtException;

/** A computation that has failed although the runtime has accepted its input. */
final class ModelFailure extends IllegalStateException {
  ModelFailure(OrtException cause) {
    super("the model has failed: " + cause.getMessage(), cause);
  }
}
