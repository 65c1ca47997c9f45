package io.quorate.resilience.recipes;

import com.google.common.util.concurrent.ListenableFuture;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.AbstractFutureStub;
import io.grpc.stub.ClientCalls;
import io.quorate.resilience.CircuitBreakerOptions;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.Retry;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

/** Calls a gRPC service through its generated stub. */
final class GrpcRecipe {
  /** Stands for the code that gRPC generates for a service {@code Ranker}. */
  static final class RankerFutureStub extends AbstractFutureStub<RankerFutureStub> {
    private final MethodDescriptor<String, String> rank;

    RankerFutureStub(Channel channel, CallOptions options, MethodDescriptor<String, String> rank) {
      super(channel, options);
      this.rank = rank;
    }

    @Override
    protected RankerFutureStub build(Channel channel, CallOptions options) {
      return new RankerFutureStub(channel, options, rank);
    }

    ListenableFuture<String> rank(String request) {
      return ClientCalls.futureUnaryCall(getChannel().newCall(rank, getCallOptions()), request);
    }
  }

  private final RankerFutureStub stub;

  GrpcRecipe(RankerFutureStub stub) {
    this.stub = stub;
  }

  private final Guard ranker =
      Guard.named("ranker")
          .deadline(Duration.ofSeconds(5))
          .retry(Retry.idempotent(3))
          .breaker(
              CircuitBreakerOptions.defaults()
                  .withTimeWindow(Duration.ofSeconds(10), 5)
                  .withFailurePercent(95))
          .classify(GrpcRecipe::classify)
          .build();

  private static final Set<Status.Code> SERVER_FAILURES =
      Set.of(
          Status.Code.UNAVAILABLE,
          Status.Code.RESOURCE_EXHAUSTED,
          Status.Code.DEADLINE_EXCEEDED,
          Status.Code.INTERNAL,
          Status.Code.UNKNOWN);

  /** Any other status, such as {@code NOT_FOUND}, is a valid answer. */
  static Outcome classify(Object result, Throwable error) {
    return error instanceof StatusRuntimeException answer
            && !SERVER_FAILURES.contains(answer.getStatus().getCode())
        ? Outcome.SUCCESS
        : Outcome.Classifier.standard().of(result, error);
  }

  CompletableFuture<String> rank(String request) {
    return ranker.callAsync(attempt -> {
      long nanos = attempt.remainingNanos();
      ListenableFuture<String> call =
          stub.withDeadlineAfter(nanos, TimeUnit.NANOSECONDS).rank(request);
      attempt.onCancel(() -> call.cancel(true));
      return stage(call);
    });
  }

  static <T> CompletableFuture<T> stage(ListenableFuture<T> call) {
    CompletableFuture<T> stage = new CompletableFuture<>();
    call.addListener(
        () -> {
          try {
            stage.complete(call.get());
          } catch (ExecutionException e) {
            stage.completeExceptionally(e.getCause());
          } catch (Exception e) {
            stage.completeExceptionally(e);
          }
        },
        Runnable::run);
    return stage;
  }
}
