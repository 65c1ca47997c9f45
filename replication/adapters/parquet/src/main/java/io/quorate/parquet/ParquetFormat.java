package io.quorate.parquet;

import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.IndexedFormat;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.zip.CRC32C;
import org.apache.parquet.ParquetReadOptions;
import org.apache.parquet.conf.PlainParquetConfiguration;
import org.apache.parquet.hadoop.ParquetFileReader;
import org.apache.parquet.hadoop.metadata.BlockMetaData;
import org.apache.parquet.hadoop.metadata.ColumnChunkMetaData;
import org.apache.parquet.schema.MessageType;
import org.apache.parquet.schema.Type;

/**
 * Examples in Parquet files: one for each row, made from the columns that the caller names.
 * Thread-safe.
 */
public final class ParquetFormat<E> implements IndexedFormat<E> {
  private final List<String> columns;
  private final Parser<ParquetRow, E> parser;

  private ParquetFormat(List<String> columns, Parser<ParquetRow, E> parser) {
    this.columns = List.copyOf(columns);
    this.parser = Objects.requireNonNull(parser, "parser");
    if (columns.isEmpty() || Set.copyOf(columns).size() < columns.size()) {
      throw new IllegalArgumentException(
          "columns must be at least one name, each once, were " + columns);
    }
  }

  /**
   * A format that reads only {@code columns}, which each file must have at its top level.
   *
   * @param parser a pure function; an exception fails the work that reads the row
   * @throws IllegalArgumentException if there are no columns, or one is named twice
   */
  public static <E> ParquetFormat<E> of(List<String> columns, Parser<ParquetRow, E> parser) {
    return new ParquetFormat<>(columns, parser);
  }

  @Override
  public Summary summarize(DataFolder folder, String file) throws IOException {
    try (ParquetFileReader reader = open(folder, file)) {
      projection(reader);
      ByteWriter layout = new ByteWriter();
      for (BlockMetaData group : reader.getRowGroups()) {
        layout.int64(group.getRowCount());
        for (ColumnChunkMetaData chunk : group.getColumns()) {
          layout.int64(chunk.getTotalSize());
          if (chunk.getStatistics() != null && chunk.getStatistics().hasNonNullValue()) {
            layout
                .block(chunk.getStatistics().getMinBytes())
                .block(chunk.getStatistics().getMaxBytes());
          }
        }
      }
      CRC32C checksum = new CRC32C();
      checksum.update(layout.array(), 0, layout.size());
      return new Summary(reader.getRecordCount(), checksum.getValue());
    }
  }

  @Override
  public Reader<E> read(DataFolder folder, String file, long first) throws IOException {
    if (first < 0) {
      throw new IllegalArgumentException("first must be at least 0, was " + first);
    }
    ParquetFileReader reader = open(folder, file);
    try {
      return new RowReader<>(reader, projection(reader), parser, first);
    } catch (IOException | RuntimeException e) {
      reader.close();
      throw e;
    }
  }

  private static ParquetFileReader open(DataFolder folder, String file) throws IOException {
    ParquetReadOptions options =
        ParquetReadOptions.builder(new PlainParquetConfiguration())
            .usePageChecksumVerification(true)
            .build();
    try {
      return ParquetFileReader.open(new FolderFile(folder, file), options);
    } catch (RuntimeException e) {
      // Parquet reports damaged files and other formats with unchecked exceptions.
      throw new IOException("not a readable Parquet file: " + e.getMessage(), e);
    }
  }

  private MessageType projection(ParquetFileReader reader) throws IOException {
    MessageType schema = reader.getFileMetaData().getSchema();
    for (String column : columns) {
      if (!schema.containsField(column)) {
        throw new IOException(
            "there is no column "
                + column
                + ", only "
                + schema.getFields().stream().map(Type::getName).toList());
      }
    }
    return new MessageType(
        schema.getName(),
        schema.getFields().stream().filter(field -> columns.contains(field.getName())).toList());
  }

  @Override
  public String toString() {
    return "Parquet with the columns " + columns;
  }
}
