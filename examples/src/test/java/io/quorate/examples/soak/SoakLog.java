package io.quorate.examples.soak;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/** The measurements of a soak, from the lines that its processes print. Thread-safe. */
final class SoakLog {
  /** A part of the run, counted from its start. */
  record Window(Duration from, Duration to) {}

  private record Sample(Duration time, double value) {}

  private final long startNanos = System.nanoTime();
  private final SortedMap<String, List<Sample>> series = new TreeMap<>();
  private final Map<String, Long> nextSteps = new HashMap<>();
  private final Map<String, Duration> published = new HashMap<>();
  private final Set<String> delivered = new HashSet<>();
  private final List<String> failures = new ArrayList<>();
  private long steps;
  private long writtenBytes;

  Duration elapsed() {
    return Duration.ofNanos(System.nanoTime() - startNanos);
  }

  /** Records a line of a {@link SoakNode}. */
  synchronized void accept(String node, String line) {
    String[] words = line.split(" ", 4);
    switch (words[0]) {
      case "done" -> {
        add("latency of " + words[1] + ", ms", Long.parseLong(words[3]) / 1e6);
        nextSteps.merge(node, Long.parseLong(words[2]) + 1, Math::max);
        writtenBytes += SoakNode.WRITERS.contains(words[1]) ? Churn.VALUE_BYTES : 0;
        steps++;
      }
      case "failed" -> failures.add(elapsed().toSeconds() + " s: " + node + " " + line);
      case "published" -> published.put(words[1], elapsed());
      case "delivered" -> delivered.add(words[1]);
      case "sample" -> {
        add("heap of " + node + ", MB", Long.parseLong(words[1]) / 1e6);
        add("threads of " + node, Long.parseLong(words[2]));
      }
      default -> throw new IllegalArgumentException(node + " printed: " + line);
    }
  }

  synchronized void add(String name, double value) {
    series.computeIfAbsent(name, first -> new ArrayList<>()).add(new Sample(elapsed(), value));
  }

  /** The step after the latest one that a component of {@code node} has completed. */
  synchronized long nextStep(String node) {
    return nextSteps.getOrDefault(node, 0L);
  }

  synchronized List<String> names() {
    return List.copyOf(series.keySet());
  }

  /** A quantile of the samples in {@code window}; NaN if there are none. */
  synchronized double quantile(String name, Window window, double fraction) {
    double[] values =
        series.get(name).stream()
            .filter(sample -> sample.time().compareTo(window.from()) >= 0)
            .filter(sample -> sample.time().compareTo(window.to()) < 0)
            .mapToDouble(Sample::value)
            .sorted()
            .toArray();
    return values.length == 0 ? Double.NaN : values[(int) (fraction * (values.length - 1))];
  }

  /** The messages that were acknowledged before {@code time}, and have not been delivered. */
  synchronized List<String> undelivered(Duration time) {
    return published.keySet().stream()
        .filter(key -> published.get(key).compareTo(time) < 0 && !delivered.contains(key))
        .toList();
  }

  synchronized List<String> failures() {
    return List.copyOf(failures);
  }

  synchronized long steps() {
    return steps;
  }

  synchronized long writtenBytes() {
    return writtenBytes;
  }
}
