package io.quorate.opentelemetry;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.Tracer;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Transport;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * A service of the application whose messages carry the sender's trace context. The handler runs in
 * that trace, and each request is a span on both sides. All nodes must open the service with this
 * class; otherwise they cannot read each other's messages.
 *
 * <p>The {@code error.type} of a span is the exception's class, or {@code refused}, {@code failed}
 * or {@code timeout} for a response. Trace fields that do not fit into the request are left out.
 */
public final class TracedEndpoint implements Endpoint {
  private final Endpoint endpoint;
  private final String service;
  private final Tracer tracer;
  private final GuardedPropagator propagation;

  private TracedEndpoint(
      Endpoint endpoint, String service, Tracer tracer, GuardedPropagator propagation) {
    this.endpoint = endpoint;
    this.service = service;
    this.tracer = tracer;
    this.propagation = propagation;
  }

  /** As {@link Transport#open}. */
  public static Endpoint open(
      Transport transport,
      String service,
      EventLoop loop,
      Handler handler,
      OpenTelemetry openTelemetry) {
    Tracer tracer = openTelemetry.getTracer(TracedEndpoint.class.getPackageName());
    GuardedPropagator propagation =
        new GuardedPropagator(openTelemetry.getPropagators().getTextMapPropagator());
    Handler traced = new TracedHandler(handler, loop, service, tracer, propagation);
    return new TracedEndpoint(transport.open(service, loop, traced), service, tracer, propagation);
  }

  @Override
  public boolean send(NodeId to, byte[] payload) {
    return endpoint.send(to, sealed(payload));
  }

  @Override
  public CompletableFuture<byte[]> request(NodeId to, byte[] payload, Duration timeout) {
    return AsyncSpanRecorder.around(
        tracer
            .spanBuilder("request " + service)
            .setSpanKind(SpanKind.CLIENT)
            .setAttribute("rpc.system.name", "quorate")
            .setAttribute("rpc.service", service)
            .setAttribute("server.address", to.value()),
        () -> endpoint.request(to, sealed(payload), timeout));
  }

  @Override
  public boolean isWritable(NodeId to) {
    return endpoint.isWritable(to);
  }

  @Override
  public boolean isCrowded(NodeId to) {
    return endpoint.isCrowded(to);
  }

  @Override
  public int maxPayloadBytes() {
    return endpoint.maxPayloadBytes() - TraceEnvelope.HEADER_BYTES;
  }

  @Override
  public int level(NodeId peer) {
    return endpoint.level(peer);
  }

  @Override
  public byte[] array(int bytes) {
    return endpoint.array(bytes);
  }

  @Override
  public void recycle(byte[] payload) {
    endpoint.recycle(payload);
  }

  @Override
  public void flush() {
    endpoint.flush();
  }

  @Override
  public void close() {
    endpoint.close();
  }

  private byte[] sealed(byte[] payload) {
    return TraceEnvelope.seal(propagation.inject(Map.of()), payload, endpoint.maxPayloadBytes());
  }
}
