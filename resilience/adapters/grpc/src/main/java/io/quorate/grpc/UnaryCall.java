package io.quorate.grpc;

import com.google.protobuf.MessageLite;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.Status;
import io.quorate.inference.InferenceCall;
import io.quorate.inference.InferenceService;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.RejectedException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A call with one request, from its headers until its status is sent. gRPC calls the listener
 * serially.
 */
final class UnaryCall extends ServerCall.Listener<GrpcPayload> {
  /** Computes the response to a complete request, in the context of its call. */
  interface Handler {
    CompletableFuture<? extends MessageLite> answer(InferenceCall call, byte[] request);
  }

  private static final Metadata.Key<String> USER =
      Metadata.Key.of("quorate-user", Metadata.ASCII_STRING_MARSHALLER);

  /** Even percent-encoded, an error stays below the 8 KiB that clients accept as trailers. */
  private static final int MAX_ERROR_CHARACTERS = 700;

  /** A cancellation this close to the deadline is the client's own timer. */
  private static final long DEADLINE_SKEW_MICROS = 20_000;

  private final InferenceService service;
  private final ServerCall<GrpcPayload, GrpcPayload> stream;
  private final Handler handler;
  private final InferenceCall call;
  private final AtomicLong wireBytes = new AtomicLong();

  /** Set by the only thread that writes to the stream. */
  private final AtomicBoolean isFinished = new AtomicBoolean();

  private volatile Runnable cancelTimer = () -> {};

  /** Null before the message, and once it is being answered. */
  private byte[] request;

  private boolean isComputing;
  private volatile boolean hasSentHeaders;

  UnaryCall(
      InferenceService service,
      ServerCall<GrpcPayload, GrpcPayload> stream,
      Metadata headers,
      Handler handler) {
    this.service = service;
    this.stream = stream;
    this.handler = handler;
    this.call = service.begin(Objects.requireNonNullElse(headers.get(USER), ""));
  }

  /** The time until the current call's deadline, at least 1; the largest value without one. */
  static long remainingMicros() {
    io.grpc.Deadline deadline = Context.current().getDeadline();
    return deadline == null
        ? Long.MAX_VALUE
        : Math.max(1, deadline.timeRemaining(TimeUnit.MICROSECONDS));
  }

  UnaryCall start() {
    UploadProgressTracer.watch(this::received);
    cancelTimer =
        RealTime.timer()
            .schedule(
                service.options().clientTimeout().toNanos(),
                () -> fail(InferenceCall.refusal(408, "the request was not sent in time")));
    // Asks for a second message in order to refuse it.
    stream.request(2);
    return this;
  }

  private void received(long bytes) {
    wireBytes.addAndGet(bytes);
    try {
      call.reserve(bytes);
    } catch (RuntimeException e) {
      fail(e);
    }
  }

  @Override
  public void onMessage(GrpcPayload message) {
    try {
      if (request != null) {
        throw new IllegalArgumentException("the call must have one message, had more");
      }
      byte[] bytes = message.bytes();
      // A compressed message has grown.
      call.reserve(Math.max(0, bytes.length - wireBytes.get()));
      request = bytes;
    } catch (RuntimeException e) {
      fail(e);
    }
  }

  @Override
  public void onHalfClose() {
    cancelTimer.run();
    byte[] bytes = request;
    request = null;
    if (bytes == null) {
      fail(new IllegalArgumentException("the call must have one message, had none"));
    } else if (!isFinished.get()) {
      isComputing = true;
      try {
        handler
            .answer(call, bytes)
            .thenApply(response -> response.toByteArray())
            .whenComplete(this::finish);
      } catch (RuntimeException e) {
        fail(e);
      }
    }
  }

  @Override
  public void onCancel() {
    // A computation ends at its deadline by itself, and then counts against a slow version.
    if (!isComputing || remainingMicros() > DEADLINE_SKEW_MICROS) {
      call.release();
    }
    // gRPC closes a cancelled stream itself, and a status from here could overtake its own.
    if (!isComputing && isFinished.compareAndSet(false, true)) {
      cancelTimer.run();
    }
  }

  private void fail(Throwable failure) {
    finish(null, failure);
  }

  private void finish(byte[] response, Throwable failure) {
    if (!isFinished.compareAndSet(false, true)) {
      return;
    }
    cancelTimer.run();
    Status status = failure == null ? Status.OK : status(failure);
    call.release();
    if (status.isOk()) {
      send(response);
    }
    stream.close(status, new Metadata());
  }

  /** Sends a response. The handler of a streaming method may call this until it has answered. */
  void send(byte[] response) {
    if (!hasSentHeaders) {
      hasSentHeaders = true;
      stream.sendHeaders(new Metadata());
    }
    stream.sendMessage(() -> response);
  }

  private Status status(Throwable thrown) {
    boolean isInference =
        GrpcInferenceRouter.INFER.equals(stream.getMethodDescriptor().getBareMethodName());
    InferenceService.Failure failure = service.failed(call, isInference, thrown);
    Throwable cause = thrown instanceof CompletionException ? thrown.getCause() : thrown;
    boolean isLate = cause instanceof RejectedException.DeadlineExceeded;
    Status status =
        switch (failure.status()) {
          case 400 -> Status.INVALID_ARGUMENT;
          case 404 -> Status.NOT_FOUND;
          case 413 -> Status.RESOURCE_EXHAUSTED;
          case 503 -> isLate ? Status.DEADLINE_EXCEEDED : Status.UNAVAILABLE;
          case 408, 504 -> Status.DEADLINE_EXCEEDED;
          default -> Status.INTERNAL;
        };
    String text = failure.message();
    return status.withDescription(text.substring(0, Math.min(text.length(), MAX_ERROR_CHARACTERS)));
  }
}
