/** A server and a client of the Open Inference Protocol over HTTP, with Triton's binary tensors. */
package io.quorate.inference;
