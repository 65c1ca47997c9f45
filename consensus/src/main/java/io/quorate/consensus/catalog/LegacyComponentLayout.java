package io.quorate.consensus.catalog;

import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.storage.Storage;
import java.util.List;
import java.util.stream.Stream;

/**
 * The names and files of components that releases up to 0f55ed9e have created without a catalog.
 */
public final class LegacyComponentLayout {
  private static final String STORE_NAME = "[A-Za-z0-9][\\w.-]{0,39}";

  private LegacyComponentLayout() {}

  /** The name of {@code id} among the followers of the list, and below {@code begun/}. */
  public static String nameOf(ComponentId id) {
    return id.kind().equals("group") ? id.name() : id.toString();
  }

  /** The inverse of {@link #nameOf}. */
  public static ComponentId idOf(String name) {
    return name.contains("/") ? ComponentId.parse(name) : new ComponentId("group", name);
  }

  /** The spec of a component that has not described itself. Its directories are unknown. */
  public static Spec specOf(ComponentId id) {
    String name = id.name();
    return switch (id.kind()) {
      case "group" -> Spec.of(Spec.Data.CONSENSUS);
      case "sharded" -> Spec.of(Spec.Data.CONSENSUS).withValues(name);
      case "training", "models" -> Spec.of(Spec.Data.NONE);
      case "quorum" -> local(name, "quorum-placement", "quorum-nodes");
      case "eventual", "merging" -> local(name, id.kind() + "-nodes");
      case "checkpoints" -> local(name, "checkpoint-nodes");
      case "tables" -> local(name, "tables-leader", "tables-nodes");
      default -> Spec.of(Spec.Data.LOCAL);
    };
  }

  /** A store without a name is known by its directory, and has values without a suffix. */
  private static Spec local(String name, String... prefixes) {
    return new Spec(
        Spec.Data.LOCAL,
        "",
        List.of(),
        name.matches(STORE_NAME)
            ? Stream.of(prefixes).map(prefix -> prefix + "." + name).toList()
            : List.of());
  }

  /** The default directories of {@code id}, if they contain files of its kind. Blocks. */
  static List<String> directoriesOf(ComponentId id, Storage storage) {
    String name = id.name();
    if (!name.matches(STORE_NAME)) {
      return List.of();
    }
    return switch (id.kind()) {
      case "quorum" ->
          ComponentFiles.namesIn(storage, name + "/cells").contains("placement")
              ? List.of(name + "/cells", name + "/cells-hints")
              : List.of();
      case "eventual", "merging" ->
          ComponentFiles.namesIn(storage, name).contains("members") ? List.of(name) : List.of();
      case "checkpoints" ->
          ComponentFiles.namesIn(storage, name).stream()
                  .anyMatch(each ->
                      ComponentFiles.namesIn(storage, name + "/" + each).contains("manifest"))
              ? List.of(name)
              : List.of();
      case "tables" -> Stream.of("parameters/job-" + name).filter(storage::exists).toList();
      default -> List.of();
    };
  }
}
