package io.quorate.core;

import io.quorate.core.MetricsRegistry.Count;
import io.quorate.core.MetricsRegistry.Distribution;
import io.quorate.core.MetricsRegistry.Level;
import io.quorate.core.MetricsRegistry.Reading;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;

/** Writes readings in the text format of Prometheus, version 0.0.4. */
final class PrometheusText {
  private static final String TOTAL = "_total";

  private final Appendable out;
  private final UnaryOperator<String> help;
  private String lastName = "";

  /** {@code help} says what the meters of a name tell. */
  PrometheusText(Appendable out, UnaryOperator<String> help) {
    this.out = out;
    this.help = help;
  }

  /**
   * Writes {@code readings}. A counter whose name does not end in {@code _total} gets that suffix,
   * unless another meter has the resulting name.
   */
  void write(List<Reading> readings) throws IOException {
    TreeMap<String, List<Reading>> byName = new TreeMap<>();
    for (Reading reading : readings) {
      byName.computeIfAbsent(reading.name(), name -> new ArrayList<>()).add(reading);
    }
    for (Map.Entry<String, List<Reading>> each : byName.entrySet()) {
      String name = each.getKey();
      Reading first = each.getValue().get(0);
      boolean suffixed =
          first instanceof Count && !name.endsWith(TOTAL) && !byName.containsKey(name + TOTAL);
      writeAll(suffixed ? name + TOTAL : name, help.apply(name), typeOf(first), each.getValue());
    }
  }

  /** Writes an included value. Values of one name must follow each other. */
  void writeSample(String name, Map<String, String> labels, double value) throws IOException {
    if (!name.equals(lastName)) {
      writeHead(name, help.apply(name), name.endsWith(TOTAL) ? "counter" : "gauge");
    }
    String text = value == (long) value ? Long.toString((long) value) : Double.toString(value);
    line(name, labels, "", text.replace("Infinity", "Inf"));
  }

  private void writeHead(String name, String text, String type) throws IOException {
    lastName = name;
    String escaped = text.replace("\\", "\\\\").replace("\n", "\\n");
    out.append("# HELP ").append(name).append(' ').append(escaped).append('\n');
    out.append("# TYPE ").append(name).append(' ').append(type).append('\n');
  }

  private void writeAll(String name, String text, String type, List<Reading> readings)
      throws IOException {
    writeHead(name, text, type);
    for (Reading reading : readings) {
      if (reading instanceof Count count) {
        line(name, reading, "", count.value());
      } else if (reading instanceof Level level) {
        line(name, reading, "", level.value());
      } else if (reading instanceof Distribution distribution) {
        writeHistogram(distribution);
      } else {
        throw new AssertionError("unhandled reading " + reading);
      }
    }
  }

  private static String typeOf(Reading reading) {
    if (reading instanceof Distribution) {
      return "histogram";
    }
    return reading instanceof Count ? "counter" : "gauge";
  }

  private void writeHistogram(Distribution distribution) throws IOException {
    String name = distribution.name() + "_bucket";
    HistogramReading values = distribution.values();
    long[] bounds = HistogramReading.bounds();
    long[] counts = values.countsUpToBounds();
    for (int i = 0; i < bounds.length; i++) {
      line(name, distribution, "le=\"" + bounds[i] + "\"", counts[i]);
    }
    line(name, distribution, "le=\"+Inf\"", values.count());
    line(distribution.name() + "_sum", distribution, "", values.sum());
    line(distribution.name() + "_count", distribution, "", values.count());
  }

  private void line(String name, Reading reading, String lastLabel, long value) throws IOException {
    line(name, reading.labels(), lastLabel, Long.toString(value));
  }

  private void line(String name, Map<String, String> labels, String lastLabel, String value)
      throws IOException {
    out.append(name);
    String separator = "{";
    for (Map.Entry<String, String> label : labels.entrySet()) {
      out.append(separator).append(label.getKey()).append("=\"");
      out.append(escaped(label.getValue())).append('"');
      separator = ",";
    }
    if (!lastLabel.isEmpty()) {
      out.append(separator).append(lastLabel);
      separator = ",";
    }
    if (separator.equals(",")) {
      out.append('}');
    }
    out.append(' ').append(value).append('\n');
  }

  private static String escaped(String value) {
    return value.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
  }
}
