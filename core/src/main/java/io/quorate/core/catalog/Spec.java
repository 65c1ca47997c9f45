package io.quorate.core.catalog;

import io.quorate.core.argument.Text;
import io.quorate.core.storage.Storage;
import java.util.List;
import java.util.Objects;

/**
 * The facts that a cluster needs to protect or drop a component while no node has it open.
 *
 * @param format names the layout of the data; empty if unspecified. A node that states another
 *     format than the catalog is refused
 * @param directories the component's own directories below a node's data directory; dropping the
 *     component deletes them
 * @param values the names of the component's agreed values; dropping the component deletes them
 * @since 0.2.0
 */
public record Spec(Data data, String format, List<String> directories, List<String> values) {
  /** The place of a component's acknowledged writes. */
  public enum Data {
    /** The component has no data on particular nodes. */
    NONE,
    /** A majority has every write, so a node can leave without a handoff. */
    CONSENSUS,
    /** A single node may have the only copy of a write, and must hand it off before leaving. */
    LOCAL
  }

  public Spec {
    Objects.requireNonNull(data, "data");
    Objects.requireNonNull(format, "format");
    directories = directories.stream().map(Storage::checkPath).distinct().sorted().toList();
    values =
        values.stream().map(name -> Text.requireName("value", name)).distinct().sorted().toList();
  }

  /** A spec without a format, directories or values. */
  public static Spec of(Data data) {
    return new Spec(data, "", List.of(), List.of());
  }

  /** Sets {@link #format}. */
  public Spec withFormat(String format) {
    return new Spec(data, format, directories, values);
  }

  /** Sets {@link #directories}. */
  public Spec withDirectories(String... directories) {
    return new Spec(data, format, List.of(directories), values);
  }

  /** Sets {@link #values}. */
  public Spec withValues(String... values) {
    return new Spec(data, format, directories, List.of(values));
  }
}
