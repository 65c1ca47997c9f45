package io.quorate.clients;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.quorate.resilience.Attempt;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Picker;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.TimedOutException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;

/** One unary gRPC call. Keeps the request, so that each attempt can send it to its own replica. */
@SuppressWarnings("FutureReturnValueIgnored") // these stages only complete or cancel other futures
final class GuardedGrpcCall<Q, A> extends ClientCall<Q, A> {
  private static final Set<Status.Code> FAILURES =
      Set.of(
          Status.Code.UNAVAILABLE,
          Status.Code.INTERNAL,
          Status.Code.UNKNOWN,
          Status.Code.DATA_LOSS,
          Status.Code.RESOURCE_EXHAUSTED);

  private static final Metadata.Key<String> PUSHBACK =
      Metadata.Key.of("grpc-retry-pushback-ms", Metadata.ASCII_STRING_MARSHALLER);

  /** The end of an attempt; {@code headers} and {@code message} are null if none arrived. */
  private record Answer<A>(Metadata headers, A message, Status status, Metadata trailers) {}

  private final CallPicker<? extends Channel> replicas;
  private final Guard guard;
  private final MethodDescriptor<Q, A> method;
  private final CallOptions options;

  /** The caller's deadline, cancellation and values, which retries on other threads need too. */
  private final Context context = Context.current();

  private final CompletableFuture<Answer<A>> result = new CompletableFuture<>();
  private final CompletableFuture<Void> requested = new CompletableFuture<>();
  private Metadata headers;
  private Q request;

  GuardedGrpcCall(
      Picker<? extends Channel> replicas,
      Guard guard,
      MethodDescriptor<Q, A> method,
      CallOptions options) {
    this.replicas = new CallPicker<>(replicas);
    this.guard = guard;
    this.method = method;
    this.options = options;
  }

  @Override
  public void start(Listener<A> listener, Metadata headers) {
    this.headers = headers;
    // A blocking stub waits on the executor of its options, and wakes up only for a task.
    Executor executor = options.getExecutor() == null ? Runnable::run : options.getExecutor();
    result
        .thenCompose(
            answer -> answer.message() == null ? result : requested.thenApply(now -> answer))
        .thenAccept(answer -> executor.execute(context.wrap(() -> deliver(listener, answer))));
  }

  private static <A> void deliver(Listener<A> listener, Answer<A> answer) {
    Status status = answer.status();
    try {
      if (answer.headers() != null) {
        listener.onHeaders(answer.headers());
      }
      if (answer.message() != null) {
        listener.onMessage(answer.message());
      }
    } catch (RuntimeException e) {
      status = Status.CANCELLED.withDescription("the listener failed").withCause(e);
    }
    listener.onClose(status, answer.trailers());
  }

  @Override
  public void request(int messages) {
    if (messages > 0) {
      requested.complete(null);
    }
  }

  @Override
  public void sendMessage(Q message) {
    if (request != null) {
      throw new IllegalStateException(method.getFullMethodName() + " takes one request");
    }
    request = message;
  }

  @Override
  public void halfClose() {
    if (result.isDone()) {
      return;
    }
    Context.CancellationListener listener = ended -> cancelIfContextIsCancelled();
    context.addListener(listener, Runnable::run);
    result.thenRun(() -> context.removeListener(listener));
    if (result.isDone()) {
      return;
    }
    Deadline deadline = deadline(options.getDeadline()).earlier(deadline(context.getDeadline()));
    CompletableFuture<Answer<A>> call = guard.within(deadline).callAsync(replicas, this::attempt);
    call.whenComplete(
        (answer, failure) -> result.complete(failure == null ? answer : failed(failure)));
    result.thenRun(() -> call.cancel(true));
  }

  /** A passed deadline also cancels a context, but that is a time-out for the guard to judge. */
  private void cancelIfContextIsCancelled() {
    if (context.isCancelled() && !(context.cancellationCause() instanceof TimeoutException)) {
      cancel("the context was cancelled", context.cancellationCause());
    }
  }

  private static Deadline deadline(io.grpc.Deadline deadline) {
    return deadline == null
        ? Deadline.none()
        : Deadline.after(Duration.ofNanos(deadline.timeRemaining(TimeUnit.NANOSECONDS)));
  }

  private CompletableFuture<Answer<A>> attempt(Channel replica, Attempt attempt) {
    // Without the executor of a blocking stub, so that the guard sees the end of every attempt.
    CallOptions own = options.withExecutor(null);
    if (attempt.remainingNanos() < Long.MAX_VALUE) {
      own = own.withDeadlineAfter(attempt.remainingNanos(), TimeUnit.NANOSECONDS);
    }
    Metadata copy = new Metadata();
    copy.merge(headers);
    CompletableFuture<Answer<A>> ended = new CompletableFuture<>();
    Context before = context.attach();
    try {
      ClientCall<Q, A> call = replica.newCall(method, own);
      call.start(new Collector(replica, ended), copy);
      call.request(1);
      call.sendMessage(request);
      call.halfClose();
      attempt.onCancel(() -> call.cancel("no caller waits for this attempt", null));
    } finally {
      context.detach(before);
    }
    return ended;
  }

  private final class Collector extends Listener<A> {
    private final CompletableFuture<Answer<A>> ended;
    private final Channel replica;
    private Metadata answerHeaders;
    private A message;

    Collector(Channel replica, CompletableFuture<Answer<A>> ended) {
      this.replica = replica;
      this.ended = ended;
    }

    @Override
    public void onHeaders(Metadata received) {
      answerHeaders = received;
    }

    @Override
    public void onMessage(A received) {
      message = received;
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      // The attempt may notice the cancellation before the listener of the context does.
      cancelIfContextIsCancelled();
      if (status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
        ended.completeExceptionally(
            new TimeoutException(status.getDescription())
                .initCause(status.asRuntimeException(trailers)));
      } else if (status.getCode() == Status.Code.UNAVAILABLE
          && status.getCause() instanceof ConnectException) {
        // Its type tells Retry.ifNotSent that the request has not left this process.
        ended.completeExceptionally(
            new ConnectException(status.getCause().getMessage())
                .initCause(status.asRuntimeException(trailers)));
      } else if (FAILURES.contains(status.getCode())) {
        long pauseNanos = replicas.pauseNanos(pushbackNanos(trailers));
        ended.completeExceptionally(
            pauseNanos == CallPicker.NO_PAUSE
                ? status.asRuntimeException(trailers)
                : new Pushback(status, trailers, pauseNanos));
      } else {
        if (!status.isOk()) {
          replicas.rejectedBy(replica);
        }
        ended.complete(new Answer<>(answerHeaders, message, status, trailers));
      }
    }
  }

  /** A value that is no number of milliseconds asks for no further attempt. */
  private static long pushbackNanos(Metadata trailers) {
    String millis = trailers.get(PUSHBACK);
    if (millis == null) {
      return CallPicker.NO_PAUSE;
    }
    return millis.matches("\\d{1,12}")
        ? TimeUnit.MILLISECONDS.toNanos(Long.parseLong(millis))
        : Long.MAX_VALUE;
  }

  /** A failure that tells the guard's retry how long to wait. */
  private static final class Pushback extends StatusRuntimeException implements LongSupplier {
    private final long nanos;

    Pushback(Status status, Metadata trailers, long nanos) {
      super(status, trailers);
      this.nanos = nanos;
    }

    @Override
    public long getAsLong() {
      return nanos;
    }
  }

  private static <A> Answer<A> failed(Throwable failure) {
    Status status;
    if (failure instanceof TimedOutException
        || failure instanceof RejectedException.DeadlineExceeded) {
      status = Status.DEADLINE_EXCEEDED.withDescription(failure.getMessage()).withCause(failure);
    } else if (failure instanceof RejectedException) {
      status = Status.UNAVAILABLE.withDescription(failure.getMessage()).withCause(failure);
    } else {
      status = Status.fromThrowable(failure);
    }
    return new Answer<>(
        null,
        null,
        status,
        Objects.requireNonNullElseGet(Status.trailersFromThrowable(failure), Metadata::new));
  }

  @Override
  public void cancel(String message, Throwable cause) {
    result.complete(
        new Answer<>(
            null,
            null,
            Status.CANCELLED.withDescription(message).withCause(cause),
            new Metadata()));
    requested.complete(null);
  }
}
