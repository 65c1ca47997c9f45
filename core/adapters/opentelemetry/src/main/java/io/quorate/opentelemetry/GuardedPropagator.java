package io.quorate.opentelemetry;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.context.propagation.TextMapPropagator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wraps the application's propagator, so that a failure loses the trace context but never a
 * message.
 */
final class GuardedPropagator {
  private static final Logger log = LoggerFactory.getLogger(GuardedPropagator.class);

  private static final TextMapGetter<Map<String, String>> FIELDS =
      new TextMapGetter<>() {
        // Called by releases before 1.68.
        @Override
        @SuppressWarnings("deprecation")
        public Iterable<String> keys(Map<String, String> fields) {
          return fields.keySet();
        }

        @Override
        public String get(Map<String, String> fields, String key) {
          return fields == null ? null : fields.get(key);
        }
      };

  private final TextMapPropagator propagator;
  private final AtomicBoolean warned = new AtomicBoolean();

  GuardedPropagator(TextMapPropagator propagator) {
    this.propagator = propagator;
  }

  /**
   * Returns the fields that carry the context of the calling thread, in the propagator's order.
   *
   * @param present the fields of a forwarded message. If there is a current trace, the baggage and
   *     the state of the earlier trace are replaced by empty values
   */
  Map<String, String> inject(Map<String, String> present) {
    Map<String, String> fields = new LinkedHashMap<>();
    try {
      if (!present.isEmpty() && Span.current().getSpanContext().isValid()) {
        propagator.fields().stream()
            .filter(present::containsKey)
            .forEach(field -> fields.put(field, ""));
      }
      propagator.inject(
          Context.current(),
          fields,
          (carrier, name, value) -> {
            if (name != null && value != null) {
              fields.put(name, value);
            }
          });
    } catch (RuntimeException e) {
      warn(e);
    }
    return fields;
  }

  /** Returns the sender's context; the root context if the fields cannot be read. */
  Context extract(Map<String, String> fields) {
    try {
      return propagator.extract(Context.root(), fields, FIELDS);
    } catch (RuntimeException e) {
      warn(e);
      return Context.root();
    }
  }

  private void warn(RuntimeException failure) {
    if (warned.compareAndSet(false, true)) {
      log.warn("propagator failed, messages may lack their trace context", failure);
    }
  }
}
