package io.quorate.torch;

import io.quorate.resilience.serving.Signature;
import io.quorate.torch.archive.IndexGuards;
import io.quorate.torch.archive.InputSignature;
import io.quorate.torch.archive.Manifest;
import io.quorate.torch.archive.TensorSpec;
import java.util.List;

/**
 * The declarations of a serving package.
 *
 * @param independentRows true if requests may share a batch, and be split or padded with rows
 * @param zeroPadding true if sequences may be padded with zeros
 */
record ServingSpec(
    InputSignature inputs,
    List<TensorSpec> outputs,
    IndexGuards guards,
    boolean independentRows,
    boolean zeroPadding) {

  static ServingSpec of(Manifest manifest) {
    return new ServingSpec(
        InputSignature.of(manifest),
        manifest.tensors("output"),
        new IndexGuards(manifest),
        manifest.flag("independentRows"),
        manifest.flag("zeroPadding"));
  }

  Signature signature() {
    return new Signature(
        "pytorch_aoti",
        inputs.tensors().stream().map(TensorSpec::port).toList(),
        outputs.stream().map(TensorSpec::port).toList());
  }

  /** The size of all outputs for a batch of this size. */
  long answerBytes(int rows, int length) {
    long bytes = 0;
    for (TensorSpec output : outputs) {
      bytes += output.bytes(rows, length);
    }
    return bytes;
  }
}
