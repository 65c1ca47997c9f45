package io.quorate.benchmarks.features;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.ContextPropagators;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.trace.ReadWriteSpan;
import io.opentelemetry.sdk.trace.ReadableSpan;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.SpanProcessor;
import java.util.concurrent.atomic.LongAdder;

/** Receives the spans of an SDK that records all of them, and exports none. */
final class SpanCounter implements SpanProcessor {
  private final LongAdder continued = new LongAdder();

  OpenTelemetry sdk() {
    return OpenTelemetrySdk.builder()
        .setTracerProvider(SdkTracerProvider.builder().addSpanProcessor(this).build())
        .setPropagators(ContextPropagators.create(W3CTraceContextPropagator.getInstance()))
        .build();
  }

  /** Fails unless the trace of a publisher has reached a listener. */
  void requireTraces() {
    if (continued.sum() == 0) {
      throw new IllegalStateException("no span has continued the trace of its message");
    }
  }

  @Override
  public void onStart(Context parent, ReadWriteSpan span) {}

  @Override
  public boolean isStartRequired() {
    return false;
  }

  @Override
  public void onEnd(ReadableSpan span) {
    if (span.getParentSpanContext().isRemote()) {
      continued.increment();
    }
  }

  @Override
  public boolean isEndRequired() {
    return true;
  }
}
