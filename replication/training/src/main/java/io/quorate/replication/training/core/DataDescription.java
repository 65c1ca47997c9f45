package io.quorate.replication.training.core;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The description of a worker's data as text. It follows the description of the job when the worker
 * joins.
 */
public final class DataDescription {
  private static final String MARK = " data: ";
  private static final String PINNED = "pinned.";
  private static final String RUN = "job.run=";

  private DataDescription() {}

  /** Appends the description of the data to that of a job, if there is one and it fits. */
  public static String append(String job, String data) {
    String both = job + MARK + data;
    boolean fits = both.getBytes(StandardCharsets.UTF_8).length <= TrainingMessage.MAX_TEXT_BYTES;
    return data.isEmpty() || !fits ? job : both;
  }

  /**
   * The description of the data in {@code text}, which begins with {@code job}; empty if there is
   * none.
   */
  static String of(String text, String job) {
    return text.startsWith(job + MARK) ? text.substring(job.length() + MARK.length()) : "";
  }

  /**
   * Lists the settings that both sides have with different values, as in {@code files=9 there,
   * files=10 here}. Settings of only one side are ignored: they may come from another release. Only
   * a missing pinned setting counts, as 0.
   */
  public static String differences(String there, String here) {
    Map<String, String> theirs = settings(there);
    List<String> found = new ArrayList<>();
    Map<String, String> ours = settings(here);
    ours.remove(RUN);
    pinned(here).keySet().forEach(name -> theirs.putIfAbsent(name + "=", "0"));
    pinned(there).keySet().forEach(name -> ours.putIfAbsent(name + "=", "0"));
    ours.forEach((name, own) -> {
      String other = theirs.getOrDefault(name, own);
      if (!other.equals(own)) {
        found.add(name + other + " there, " + name + own + " here");
      }
    });
    return String.join("; ", found);
  }

  /** Adds the number of the run for which a worker has opened {@code data}, unless it is 0. */
  public static String withRun(String data, long run) {
    return run == 0 ? data : (data + " " + RUN + run).strip();
  }

  /** Removes the number of the run and the {@link ModelTraits}. */
  public static String onlyData(String data) {
    return data.replaceAll("(^| )job\\.(run|frozen|repeats|tensors)=\\w+", "").strip();
  }

  /** The value after {@code name}, which ends with its equals sign. */
  static Optional<String> setting(String text, String name) {
    return Optional.ofNullable(settings(text).get(name));
  }

  /** The version of the table that {@code data} describes. */
  public static Optional<String> version(String data) {
    return Optional.ofNullable(pinned(data).get(PINNED + "version"));
  }

  /** Returns whether a worker with the description {@code data} belongs to {@code run}. */
  public static boolean isOfRun(String data, long run) {
    return settings(data).getOrDefault(RUN, "0").equals(Long.toString(run));
  }

  /** The settings of {@code text} that a job keeps, by name. */
  public static Map<String, String> pinned(String text) {
    Map<String, String> pinned = new TreeMap<>();
    settings(text)
        .forEach((name, value) -> {
          if (name.startsWith(PINNED)) {
            pinned.put(name.substring(0, name.length() - 1), value);
          }
        });
    return pinned;
  }

  /**
   * The settings by name, including the equals sign. Words without one are joined under the empty
   * name.
   */
  private static Map<String, String> settings(String text) {
    Map<String, String> settings = new LinkedHashMap<>();
    for (String word : text.strip().split("\\s+")) {
      int end = word.indexOf('=') + 1;
      settings.merge(
          word.substring(0, end), word.substring(end), (first, next) -> first + " " + next);
    }
    return settings;
  }
}
