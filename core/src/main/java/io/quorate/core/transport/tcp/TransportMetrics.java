package io.quorate.core.transport.tcp;

import io.quorate.core.Metrics;
import io.quorate.core.Metrics.Counter;
import java.util.EnumMap;
import java.util.Map;

/** Metrics of a transport. Thread-safe. */
final class TransportMetrics {
  /** Frames that arrived whole and with the right checksum. */
  final Counter framesReceived;

  /** Answers to requests that had ended already, or were never made. */
  final Counter strayAnswers;

  /** Requests whose id had been seen before on their connection. */
  final Counter duplicateRequests;

  /** Frames of a kind that this version does not know. */
  final Counter unknownFrames;

  /** One-way messages that were taken or had arrived, and are lost. */
  final Counter droppedMessages;

  /** Times that reading was slowed because of too many control frames. */
  final Counter floods;

  /** Connections that were closed at once because there were too many. */
  final Counter refusedConnections;

  private final Map<CloseReason, Counter> closed = new EnumMap<>(CloseReason.class);

  TransportMetrics(Metrics metrics) {
    describe(metrics);
    framesReceived = metrics.counter("transport_frames_received_total");
    strayAnswers = metrics.counter("transport_stray_answers_total");
    duplicateRequests = metrics.counter("transport_duplicate_requests_total");
    unknownFrames = metrics.counter("transport_unknown_frames_total");
    droppedMessages = metrics.counter("transport_dropped_messages_total");
    floods = metrics.counter("transport_floods_total");
    refusedConnections = metrics.counter("transport_connections_refused_total");
    for (CloseReason reason : CloseReason.values()) {
      closed.put(
          reason, metrics.counter("transport_connections_closed_total", "reason", reason.label()));
    }
  }

  private static void describe(Metrics metrics) {
    metrics.describe(
        "transport_frames_received_total", "Frames received with a valid checksum.");
    metrics.describe(
        "transport_stray_answers_total", "Answers that arrived too late or matched no request.");
    metrics.describe(
        "transport_duplicate_requests_total", "Duplicate requests on a connection.");
    metrics.describe("transport_unknown_frames_total", "Frames of an unknown kind.");
    metrics.describe("transport_dropped_messages_total", "One-way messages dropped by this node.");
    metrics.describe("transport_floods_total", "Times a peer sent too many small frames.");
    metrics.describe(
        "transport_connections_refused_total",
        "Connections refused because of the connection limit.");
    metrics.describe("transport_connections_closed_total", "Connections that ended, by reason.");
  }

  Counter closed(CloseReason reason) {
    return closed.get(reason);
  }
}
