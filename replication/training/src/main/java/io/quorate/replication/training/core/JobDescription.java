package io.quorate.replication.training.core;

import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.TrainingOptions;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The description of a job by its settings, used to compare two nodes, or a checkpoint and the job
 * that resumes from it.
 */
public final class JobDescription {
  /** A model's name is free text, but unlikely to contain the form of the settings after it. */
  private static final Pattern FORM =
      Pattern.compile(
          "(?:(?<job>[a-zA-Z0-9._-]{1,40}) )?model=(?<model>.*) shards=(?<shards>\\d+)"
              + " seed=(?<seed>-?\\d+) sync=(?<sync>.*?) codec=(?<codec>.*?)"
              + "(?: checkpointEvery=(?<checkpointEvery>\\d+))?",
          Pattern.DOTALL);

  private static final List<String> NAMES =
      List.of("job", "model", "shards", "seed", "sync", "codec", "checkpointEvery");

  private JobDescription() {}

  /** The settings that determine the bits of the result, on which two nodes must agree. */
  public static String of(TrainingOptions options) {
    GradientCodec codec = options.codec();
    boolean rounded = codec.isStateful() && !codec.residualCodec().equals(GradientCodec.dense());
    return "model="
        + options.model()
        + " shards="
        + options.shards()
        + " seed="
        + options.seed()
        + " sync="
        + options.sync()
        + " codec="
        + codec.description()
        + (rounded ? " checkpointEvery=" + CheckpointSchedule.steps(options) : "");
  }

  /** The settings in {@code text}; empty if it has another form, as from another release. */
  public static Optional<Map<String, String>> parse(String text) {
    Matcher matcher = FORM.matcher(text);
    if (!matcher.matches()) {
      return Optional.empty();
    }
    Map<String, String> settings = new LinkedHashMap<>();
    for (String name : NAMES) {
      String value = matcher.group(name);
      if (value != null) {
        settings.put(name, value);
      }
    }
    return Optional.of(settings);
  }

  /**
   * Lists the differences, as in {@code shards=8 there, shards=16 here}.
   *
   * @return empty if the two are equal; an empty text if one has another form
   */
  public static String differences(String there, String here) {
    Optional<Map<String, String>> theirs = parse(there);
    Optional<Map<String, String>> ours = parse(here);
    if (theirs.isEmpty() || ours.isEmpty()) {
      return "";
    }
    List<String> found = new ArrayList<>();
    for (String name : NAMES) {
      String a = theirs.get().get(name);
      String b = ours.get().get(name);
      if (!Objects.equals(a, b)) {
        found.add(named(name, a) + " there, " + named(name, b) + " here");
      }
    }
    return String.join("; ", found);
  }

  /** Returns whether both describe the same job and model, ignoring all other settings. */
  public static boolean isSameModel(String there, String here) {
    Optional<Map<String, String>> theirs = parse(there);
    Optional<Map<String, String>> ours = parse(here);
    return theirs.isPresent()
        && ours.isPresent()
        && Objects.equals(theirs.get().get("job"), ours.get().get("job"))
        && theirs.get().get("model").equals(ours.get().get("model"));
  }

  private static String named(String name, String value) {
    return value == null ? "no " + name : name + "=" + value;
  }
}
