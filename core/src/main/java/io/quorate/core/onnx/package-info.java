/** Finds the files that belong to an ONNX model. */
package io.quorate.core.onnx;
