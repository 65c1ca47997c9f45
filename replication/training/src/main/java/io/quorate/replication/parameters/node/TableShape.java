package io.quorate.replication.parameters.node;

import io.quorate.replication.cluster.SharedOptions;
import io.quorate.replication.parameters.core.RowLayout;
import java.util.ArrayList;
import java.util.List;

/** The settings of tables that determine their files, in the form of {@link SharedOptions}. */
public record TableShape(String directory, RowLayout layout) {
  private static final String TABLE = "table ";

  /** A table is stored as {@code table POSITION NAME}, with its width and floats in one number. */
  SharedOptions shared() {
    SharedOptions shared =
        SharedOptions.in(directory).with("slots", layout.slots()).with("shards", layout.shards());
    for (int i = 0; i < layout.tables().size(); i++) {
      RowLayout.Table table = layout.tables().get(i);
      shared =
          shared.with(
              TABLE + (10_000 + i) + " " + table.name(),
              (long) table.width() << Integer.SIZE | table.floats());
    }
    return shared;
  }

  public static TableShape of(SharedOptions shared) {
    List<RowLayout.Table> tables = new ArrayList<>();
    shared
        .numbers()
        .forEach((key, value) -> {
          if (key.startsWith(TABLE)) {
            tables.add(
                new RowLayout.Table(
                    key.substring(key.lastIndexOf(' ') + 1),
                    (int) (value >> Integer.SIZE),
                    value.intValue()));
          }
        });
    return new TableShape(
        shared.directory(),
        new RowLayout((int) shared.get("slots", 0), (int) shared.get("shards", 0), tables));
  }

  /** The name of the agreed value of a job's tables. */
  public static String valueName(String job) {
    return "tables-options." + job;
  }
}
