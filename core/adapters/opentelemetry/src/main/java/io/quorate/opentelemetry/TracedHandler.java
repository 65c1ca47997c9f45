package io.quorate.opentelemetry;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;

/** Unwraps payloads, and handles each in the trace of its sender. */
final class TracedHandler implements Handler {
  private final Handler handler;
  private final EventLoop loop;
  private final String service;
  private final Tracer tracer;
  private final GuardedPropagator propagation;

  TracedHandler(
      Handler handler,
      EventLoop loop,
      String service,
      Tracer tracer,
      GuardedPropagator propagation) {
    this.handler = handler;
    this.loop = loop;
    this.service = service;
    this.tracer = tracer;
    this.propagation = propagation;
  }

  @Override
  public void onMessage(NodeId from, byte[] payload) {
    TraceEnvelope envelope = TraceEnvelope.open(payload);
    propagation
        .extract(envelope.fields())
        .wrap(() -> handler.onMessage(from, envelope.payload()))
        .run();
  }

  @Override
  public void onRequest(Request request) {
    TraceEnvelope envelope;
    try {
      envelope = TraceEnvelope.open(request.payload());
    } catch (MalformedException e) {
      request.refuse(
          "service " + service + " is traced here: open it with TracedEndpoint on all nodes");
      return;
    }
    Context caller = propagation.extract(envelope.fields());
    Span span =
        tracer
            .spanBuilder("answer " + service)
            .setParent(caller)
            .setSpanKind(SpanKind.SERVER)
            .setAttribute("rpc.system.name", "quorate")
            .setAttribute("rpc.service", service)
            .setAttribute("client.address", request.from().value())
            .startSpan();
    TracedRequest traced = TracedRequest.waiting(request, envelope.payload(), span, loop);
    try {
      caller.with(span).wrap(() -> handler.onRequest(traced)).run();
    } catch (RuntimeException | Error e) {
      AsyncSpanRecorder.end(span, e);
      throw e;
    }
  }

  @Override
  public void onConnected(NodeId peer) {
    handler.onConnected(peer);
  }

  @Override
  public void onDisconnected(NodeId peer) {
    handler.onDisconnected(peer);
  }

  @Override
  public void onWritable(NodeId peer) {
    handler.onWritable(peer);
  }
}
