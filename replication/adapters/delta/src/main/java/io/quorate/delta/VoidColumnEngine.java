package io.quorate.delta;

import io.delta.kernel.data.ColumnVector;
import io.delta.kernel.data.ColumnarBatch;
import io.delta.kernel.data.FilteredColumnarBatch;
import io.delta.kernel.data.Row;
import io.delta.kernel.engine.Engine;
import io.delta.kernel.engine.ExpressionHandler;
import io.delta.kernel.engine.FileReadResult;
import io.delta.kernel.engine.FileSystemClient;
import io.delta.kernel.engine.JsonHandler;
import io.delta.kernel.engine.ParquetHandler;
import io.delta.kernel.expressions.Column;
import io.delta.kernel.expressions.Predicate;
import io.delta.kernel.types.DataType;
import io.delta.kernel.types.StructType;
import io.delta.kernel.utils.CloseableIterator;
import io.delta.kernel.utils.DataFileStatus;
import io.delta.kernel.utils.FileStatus;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Presents the type {@code void} in a table's schema as {@code string}, since Delta Kernel refuses
 * the whole table otherwise. Data files have no values for such a column, so it is read as null.
 */
final class VoidColumnEngine implements Engine {
  private static final Pattern VOID =
      Pattern.compile("(\"(?:type|elementType|valueType)\"\\s*:\\s*)\"void\"");

  /** The names of the table's metadata in the log and in a checksum file. */
  private static final Set<String> METADATA = Set.of("metaData", "metadata");

  private final Engine engine;

  VoidColumnEngine(Engine engine) {
    this.engine = engine;
  }

  @Override
  public ExpressionHandler getExpressionHandler() {
    return engine.getExpressionHandler();
  }

  @Override
  public FileSystemClient getFileSystemClient() {
    return engine.getFileSystemClient();
  }

  @Override
  public JsonHandler getJsonHandler() {
    JsonHandler json = engine.getJsonHandler();
    return new JsonHandler() {
      @Override
      public CloseableIterator<ColumnarBatch> readJsonFiles(
          CloseableIterator<FileStatus> files, StructType schema, Optional<Predicate> filter)
          throws IOException {
        return json.readJsonFiles(files, schema, filter).map(VoidColumnEngine::withoutVoid);
      }

      @Override
      public ColumnarBatch parseJson(
          ColumnVector texts, StructType schema, Optional<ColumnVector> selection) {
        return json.parseJson(texts, schema, selection);
      }

      @Override
      public void writeJsonFileAtomically(String path, CloseableIterator<Row> rows, boolean replace)
          throws IOException {
        json.writeJsonFileAtomically(path, rows, replace);
      }
    };
  }

  @Override
  public ParquetHandler getParquetHandler() {
    ParquetHandler parquet = engine.getParquetHandler();
    return new ParquetHandler() {
      @Override
      public CloseableIterator<FileReadResult> readParquetFiles(
          CloseableIterator<FileStatus> files, StructType schema, Optional<Predicate> filter)
          throws IOException {
        return parquet
            .readParquetFiles(files, schema, filter)
            .map(read -> new FileReadResult(withoutVoid(read.getData()), read.getFilePath()));
      }

      @Override
      public CloseableIterator<DataFileStatus> writeParquetFiles(
          String folder, CloseableIterator<FilteredColumnarBatch> rows, List<Column> statistics)
          throws IOException {
        return parquet.writeParquetFiles(folder, rows, statistics);
      }

      @Override
      public void writeParquetFileAtomically(
          String path, CloseableIterator<FilteredColumnarBatch> rows) throws IOException {
        parquet.writeParquetFileAtomically(path, rows);
      }
    };
  }

  private static ColumnarBatch withoutVoid(ColumnarBatch actions) {
    StructType schema = actions.getSchema();
    for (int i = 0; i < schema.length(); i++) {
      if (METADATA.contains(schema.at(i).getName())) {
        ColumnVector metadata = new MetadataVector(actions.getColumnVector(i));
        return actions.withDeletedColumnAt(i).withNewColumn(i, schema.at(i), metadata);
      }
    }
    return actions;
  }

  /** A view of the metadata, or of its field {@code schemaString}. */
  private record MetadataVector(ColumnVector stored) implements ColumnVector {
    @Override
    public ColumnVector getChild(int index) {
      boolean isSchema = ((StructType) getDataType()).at(index).getName().equals("schemaString");
      return isSchema ? new MetadataVector(stored.getChild(index)) : stored.getChild(index);
    }

    @Override
    public String getString(int row) {
      return isNullAt(row) ? null : VOID.matcher(stored.getString(row)).replaceAll("$1\"string\"");
    }

    @Override
    public DataType getDataType() {
      return stored.getDataType();
    }

    @Override
    public int getSize() {
      return stored.getSize();
    }

    @Override
    public boolean isNullAt(int row) {
      return stored.isNullAt(row);
    }

    @Override
    public void close() {
      stored.close();
    }
  }
}
