package io.quorate.examples.pipeline;

import io.quorate.examples.tabular.Row;
import io.quorate.examples.tabular.Table;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleFormat;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** A table with one folder for each label. Each line has the label and the unscaled features. */
final class PartitionedTable {
  static final ExampleFormat<Row> FORMAT = ExampleFormat.csv(',', false, PartitionedTable::parse);

  private PartitionedTable() {}

  static DataFolder write(Table table, Path folder) throws IOException {
    Map<Integer, List<String>> partitions = new TreeMap<>();
    table
        .training()
        .forEach(row ->
            partitions
                .computeIfAbsent(row.label(), first -> new ArrayList<>())
                .add(lineOf(row.label(), table.unscaled(row.text()))));
    for (Map.Entry<Integer, List<String>> partition : partitions.entrySet()) {
      Path directory = Files.createDirectories(folder.resolve("label=" + partition.getKey()));
      Files.write(directory.resolve("rows.csv"), partition.getValue());
    }
    return DataFolder.of(folder);
  }

  private static String lineOf(int label, float[] features) {
    StringBuilder line = new StringBuilder().append(label);
    for (float feature : features) {
      line.append(',').append(feature);
    }
    return line.toString();
  }

  private static Row parse(List<String> cells) {
    float[] features = new float[cells.size() - 1];
    for (int i = 0; i < features.length; i++) {
      features[i] = Float.parseFloat(cells.get(i + 1));
    }
    return new Row("", Integer.parseInt(cells.get(0)), features);
  }
}
