package io.quorate.opentelemetry;

import io.opentelemetry.api.trace.Span;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Request;

/**
 * A request whose span ends with its answer.
 *
 * @param timer ends the span if there is no answer in time
 */
record TracedRequest(Request request, byte[] payload, Span span, EventLoop.Timer timer)
    implements Request {
  /** Begins to wait for the answer to {@code request}, as long as its caller does. */
  static TracedRequest waiting(Request request, byte[] payload, Span span, EventLoop loop) {
    EventLoop.Timer timer =
        loop.schedule(
            request.remainingNanos(),
            () -> AsyncSpanRecorder.fail(span, "timeout", "no answer in time"));
    return new TracedRequest(request, payload, span, timer);
  }

  @Override
  public NodeId from() {
    return request.from();
  }

  @Override
  public long remainingNanos() {
    return request.remainingNanos();
  }

  @Override
  public boolean isCancelled() {
    return request.isCancelled();
  }

  @Override
  public void respond(byte[] answer) {
    request.respond(answer);
    timer.cancel();
    span.end();
  }

  @Override
  public void respondAndRecycle(byte[] answer) {
    request.respondAndRecycle(answer);
    timer.cancel();
    span.end();
  }

  @Override
  public void refuse(String reason) {
    request.refuse(reason);
    timer.cancel();
    AsyncSpanRecorder.fail(span, "refused", reason);
  }

  @Override
  public void fail(String reason) {
    request.fail(reason);
    timer.cancel();
    AsyncSpanRecorder.fail(span, "failed", reason);
  }
}
