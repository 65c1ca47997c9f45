package io.quorate.replication.training.core;

import static io.quorate.core.codec.format.Formats.versioned;

import io.quorate.core.codec.Codec;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * The origin of a model and its preprocessing, as entries for the metadata of its weights, which
 * {@code Weights} reads by their keys. A checkpoint stores them as {@code int8 version, 1 | varint
 * entries | each text key, text value}.
 */
public record RunProvenance(Map<String, String> entries) {
  public static final RunProvenance NONE = new RunProvenance(new TreeMap<>());
  private static final Codec<Map<String, String>> FORMAT =
      versioned(1, "lineage of a model", RunRecordCodec.TEXTS);
  private static final String PREPROCESSING = "preprocessing.";

  public RunProvenance {
    entries = Collections.unmodifiableMap(new TreeMap<>(entries));
  }

  /** The lineage of a run, whose number is 0 if the application does not number its runs. */
  public static RunProvenance of(
      String job, long run, String data, Map<String, String> preprocessing) {
    Map<String, String> entries = new TreeMap<>();
    entries.put("job", job);
    entries.put("run", Long.toString(run));
    if (!DataDescription.onlyData(data).isEmpty()) {
      entries.put("data", DataDescription.onlyData(data));
    }
    DataDescription.version(data).ifPresent(version -> entries.put("data.version", version));
    preprocessing.forEach((key, value) -> entries.put(PREPROCESSING + key, value));
    return new RunProvenance(entries);
  }

  public Map<String, String> preprocessing() {
    Map<String, String> values = new TreeMap<>();
    entries.forEach((key, value) -> {
      if (key.startsWith(PREPROCESSING)) {
        values.put(key.substring(PREPROCESSING.length()), value);
      }
    });
    return Collections.unmodifiableMap(values);
  }

  public byte[] encode() {
    return FORMAT.encode(entries);
  }

  public static RunProvenance decode(byte[] bytes) {
    return new RunProvenance(FORMAT.decode(bytes));
  }
}
