/** Serves an ONNX model from three processes, through a crash and a spoiled release. */
package io.quorate.examples.inference;
