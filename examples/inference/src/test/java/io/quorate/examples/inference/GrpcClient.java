package io.quorate.examples.inference;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Sends encoded inference requests over one connection, which ends with the server. */
final class GrpcClient {
  private static final MethodDescriptor<byte[], byte[]> INFER =
      MethodDescriptor.newBuilder(new Bytes(), new Bytes())
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("inference.GRPCInferenceService/ModelInfer")
          .build();

  private static final class Bytes implements MethodDescriptor.Marshaller<byte[]> {
    @Override
    public InputStream stream(byte[] message) {
      return new ByteArrayInputStream(message);
    }

    @Override
    public byte[] parse(InputStream stream) {
      try {
        return stream.readAllBytes();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private final ManagedChannel channel;

  GrpcClient(ServerProcess server) {
    InetSocketAddress address =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), server.port());
    channel = NettyChannelBuilder.forAddress(address).usePlaintext().build();
  }

  /** Sends a request with a deadline. The future fails for any status except OK. */
  CompletableFuture<byte[]> inferAsync(byte[] request, Duration timeout) {
    CallOptions options =
        CallOptions.DEFAULT.withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS);
    ListenableFuture<byte[]> call =
        ClientCalls.futureUnaryCall(channel.newCall(INFER, options), request);
    CompletableFuture<Void> ended = new CompletableFuture<>();
    call.addListener(() -> ended.complete(null), Runnable::run);
    return ended.thenApply(none -> Futures.getUnchecked(call));
  }

  /** Returns the response, or throws for any status except OK. */
  byte[] infer(byte[] request) {
    return ClientCalls.blockingUnaryCall(channel, INFER, CallOptions.DEFAULT, request);
  }
}
