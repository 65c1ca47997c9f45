package io.quorate.clients;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.MethodDescriptor;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Picker;
import java.util.Objects;

/**
 * Sends the unary calls of a gRPC stub to the channels of replicas, through a guard. Streaming
 * calls cannot be repeated, and stay on the stub's own channel. Thread-safe.
 *
 * <p>{@code UNAVAILABLE}, {@code INTERNAL}, {@code UNKNOWN}, {@code DATA_LOSS} and {@code
 * DEADLINE_EXCEEDED} count as failures, and {@code RESOURCE_EXHAUSTED} too. Any other status is an
 * answer. A refusal by the guard becomes {@code UNAVAILABLE}.
 *
 * <p>A replica gets no extra traffic for answering quickly with another error, such as {@code
 * UNIMPLEMENTED}.
 */
public final class GrpcInterceptor implements ClientInterceptor {
  private final Picker<? extends Channel> replicas;
  private final Guard guard;

  private GrpcInterceptor(Picker<? extends Channel> replicas, Guard guard) {
    this.replicas = Objects.requireNonNull(replicas, "replicas");
    this.guard = Objects.requireNonNull(guard, "guard");
  }

  /** Creates an interceptor. It must run last, so pass it first to {@code withInterceptors}. */
  public static GrpcInterceptor of(Picker<? extends Channel> replicas, Guard guard) {
    return new GrpcInterceptor(replicas, guard);
  }

  @Override
  public <Q, A> ClientCall<Q, A> interceptCall(
      MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
    return method.getType() == MethodDescriptor.MethodType.UNARY
        ? new GuardedGrpcCall<>(replicas, guard, method, options)
        : next.newCall(method, options);
  }
}
