package io.quorate.grpc;

import io.grpc.KnownLength;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.quorate.inference.InferenceCall;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;

/**
 * The bytes of a message, or the reason why they could not be read. gRPC would report an exception
 * of a marshaller as {@code UNKNOWN}, so the exception is kept for the call's own handler.
 */
interface GrpcPayload {
  byte[] bytes();

  /** The unary method of the protocol's service with this name. */
  static MethodDescriptor<GrpcPayload, GrpcPayload> method(String name) {
    return method(GrpcInferenceRouter.SERVICE, name, MethodDescriptor.MethodType.UNARY);
  }

  static MethodDescriptor<GrpcPayload, GrpcPayload> method(
      String service, String name, MethodDescriptor.MethodType type) {
    MethodDescriptor.Marshaller<GrpcPayload> marshaller =
        new MethodDescriptor.Marshaller<>() {
          @Override
          public InputStream stream(GrpcPayload payload) {
            return new ByteArrayInputStream(payload.bytes());
          }

          @Override
          public GrpcPayload parse(InputStream stream) {
            return read(stream);
          }
        };
    return MethodDescriptor.newBuilder(marshaller, marshaller)
        .setType(type)
        .setFullMethodName(MethodDescriptor.generateFullMethodName(service, name))
        .build();
  }

  private static GrpcPayload read(InputStream stream) {
    try {
      if (stream instanceof KnownLength) {
        byte[] plain = new byte[stream.available()];
        new DataInputStream(stream).readFully(plain);
        return () -> plain;
      }
      byte[] decompressed = stream.readAllBytes();
      return () -> decompressed;
    } catch (IOException e) {
      return refused(400, "the message cannot be decompressed: " + e.getMessage());
    } catch (StatusRuntimeException tooLarge) {
      return refused(413, tooLarge.getMessage());
    }
  }

  private static GrpcPayload refused(int status, String reason) {
    return () -> {
      throw InferenceCall.refusal(status, reason);
    };
  }
}
