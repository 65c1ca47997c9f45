package io.quorate.torch.archive;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.function.Function;

/**
 * The entries that the export has recorded in a package, or in one of its numbered sections. Each
 * method throws {@link IllegalArgumentException} for an entry that is missing or malformed.
 */
public final class Manifest {
  private final Path file;
  private final Properties entries;
  private final String prefix;

  Manifest(Path file, Properties entries, String prefix) {
    this.file = file;
    this.entries = entries;
    this.prefix = prefix;
  }

  public Optional<String> optional(String key) {
    return Optional.ofNullable(entries.getProperty(prefix + key));
  }

  public String text(String key) {
    return optional(key)
        .orElseThrow(() ->
            new IllegalArgumentException(file + " is damaged: its manifest lacks " + prefix + key));
  }

  /** Parses an entry with a function that throws {@link IllegalArgumentException}. */
  public <T> T parsed(String key, Function<String, T> parser) {
    String value = text(key);
    try {
      return parser.apply(value);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          file + " is damaged: its manifest has " + prefix + key + "=" + value, e);
    }
  }

  public int integer(String key) {
    return parsed(key, Integer::valueOf);
  }

  public long number(String key) {
    return parsed(key, Long::valueOf);
  }

  public boolean flag(String key) {
    return text(key).equals("True");
  }

  /** The sections {@code KIND.0}, {@code KIND.1} and so on. */
  public List<Manifest> sections(String kind) {
    List<Manifest> sections = new ArrayList<>();
    for (int count = integer(kind + "s"); sections.size() < count; ) {
      sections.add(new Manifest(file, entries, kind + "." + sections.size() + "."));
      sections.getLast().text("name"); // A damaged count fails here, before it fills the heap.
    }
    return sections;
  }

  /** The tensor that this section describes. */
  public TensorSpec tensor() {
    String name = text("name");
    ElementType type = parsed("type", ElementType::valueOf);
    return parsed("shape", shape -> new TensorSpec(name, type, shape));
  }

  /** The tensors of all {@link #sections} of a kind. */
  public List<TensorSpec> tensors(String kind) {
    return sections(kind).stream().map(Manifest::tensor).toList();
  }
}
