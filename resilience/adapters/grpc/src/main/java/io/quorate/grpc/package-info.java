/** A server of the Open Inference Protocol over gRPC. */
package io.quorate.grpc;
