package io.quorate.parquet;

import io.quorate.core.codec.ByteWriter;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.apache.parquet.ParquetReadOptions;
import org.apache.parquet.conf.PlainParquetConfiguration;
import org.apache.parquet.format.Util;
import org.apache.parquet.hadoop.ParquetFileReader;
import org.apache.parquet.hadoop.metadata.BlockMetaData;
import org.apache.parquet.hadoop.metadata.ColumnChunkMetaData;
import org.apache.parquet.hadoop.metadata.ColumnPath;
import org.apache.parquet.hadoop.metadata.CompressionCodecName;
import org.apache.parquet.io.SeekableInputStream;
import org.apache.parquet.schema.MessageType;

/**
 * The part of a file's footer that describes the chosen columns.
 *
 * @param checksum of the sizes and statistics of all columns
 */
record ProjectedFooter(
    FolderFile file,
    long fileBytes,
    ColumnProjection columns,
    List<RowGroup> groups,
    DeletedRowIndex deleted,
    SharedPageCache pages,
    long checksum) {
  /** {@code PAR1} as a little-endian number. */
  private static final int MAGIC = 0x31524150;

  private static final String LFS_POINTER = "version https://git-lfs";

  /** For the codecs that Parquet does not bring along, a class of their library. */
  private static final Map<CompressionCodecName, String> CODEC_CLASSES =
      Map.of(
          CompressionCodecName.LZ4, "net.jpountz.lz4.LZ4Factory",
          CompressionCodecName.LZO, "com.hadoop.compression.lzo.LzoCodec",
          CompressionCodecName.BROTLI, "org.apache.hadoop.io.compress.BrotliCodec");

  /** A row group, with one chunk for each leaf of the columns. */
  record RowGroup(long count, List<ColumnChunkMetaData> chunks) {
    /** The end of each run of adjacent chunks, by its first byte. */
    SortedMap<Long, Long> ranges() {
      SortedMap<Long, Long> ranges = new TreeMap<>();
      for (ColumnChunkMetaData chunk : chunks) {
        long from = chunk.getStartingPos();
        boolean adjacent = !ranges.isEmpty() && ranges.get(ranges.lastKey()) == from;
        ranges.put(adjacent ? ranges.lastKey() : from, from + chunk.getTotalSize());
      }
      return ranges;
    }
  }

  static ProjectedFooter read(FolderFile file, List<String> chosen) throws IOException {
    ParquetReadOptions options =
        ParquetReadOptions.builder(new PlainParquetConfiguration()).build();
    try (ParquetFileReader reader = ParquetFileReader.open(file, options)) {
      ColumnProjection columns =
          new ColumnProjection(
              reader.getFileMetaData().getSchema(),
              reader.getFileMetaData().getKeyValueMetaData(),
              file,
              chosen);
      List<RowGroup> groups = new ArrayList<>();
      for (BlockMetaData group : reader.getRowGroups()) {
        groups.add(new RowGroup(group.getRowCount(), chunks(group, columns)));
      }
      return new ProjectedFooter(
          file,
          file.getLength(),
          columns,
          groups,
          DeletedRowIndex.of(file),
          new SharedPageCache(),
          checksum(reader.getRowGroups()));
    } catch (RuntimeException e) {
      if (isWithoutColumns(file)) {
        ColumnProjection none =
            new ColumnProjection(new MessageType("empty", List.of()), Map.of(), file, List.of());
        return new ProjectedFooter(
            file,
            file.getLength(),
            none,
            List.of(),
            DeletedRowIndex.of(file),
            new SharedPageCache(),
            0);
      }
      // Parquet reports damaged files and other formats with unchecked exceptions.
      String problem =
          isPointer(file) ? "it is a pointer of Git LFS; run git lfs pull" : e.getMessage();
      throw new IOException("not a readable Parquet file: " + problem, e);
    }
  }

  /** Returns whether the file is that of an empty data frame, on which Parquet's reader fails. */
  private static boolean isWithoutColumns(FolderFile file) throws IOException {
    long end = file.getLength() - 2 * Integer.BYTES;
    if (end < 0) {
      return false;
    }
    try (SeekableInputStream in = file.newStream()) {
      in.seek(end);
      ByteBuffer tail =
          ByteBuffer.wrap(in.readNBytes(2 * Integer.BYTES)).order(ByteOrder.LITTLE_ENDIAN);
      if (tail.limit() < 2 * Integer.BYTES
          || tail.getInt(Integer.BYTES) != MAGIC
          || tail.getInt(0) < 0
          || tail.getInt(0) > end) {
        return false;
      }
      in.seek(end - tail.getInt(0));
      return Util.readFileMetaData(in).getSchemaSize() == 1;
    }
  }

  /** Returns whether the statistics show no value. pandas gives such a column the type double. */
  boolean isAllNull(LeafColumn leaf) {
    return !leaf.isList()
        && groups.stream()
            .map(group -> group.chunks().get(leaf.index()))
            .allMatch(chunk ->
                chunk.getStatistics() != null
                    && chunk.getStatistics().getNumNulls() == chunk.getValueCount());
  }

  private static boolean isPointer(FolderFile file) throws IOException {
    try (InputStream in = file.open(0)) {
      byte[] first = in.readNBytes(LFS_POINTER.length());
      return new String(first, StandardCharsets.ISO_8859_1).equals(LFS_POINTER);
    }
  }

  private static List<ColumnChunkMetaData> chunks(BlockMetaData group, ColumnProjection columns)
      throws IOException {
    Map<ColumnPath, ColumnChunkMetaData> all = new HashMap<>();
    group.getColumns().forEach(chunk -> all.put(chunk.getPath(), chunk));
    List<ColumnChunkMetaData> chunks = new ArrayList<>();
    for (LeafColumn leaf : columns.leaves()) {
      ColumnChunkMetaData chunk = all.get(ColumnPath.get(leaf.column().getPath()));
      requireCodec(chunk);
      chunks.add(chunk);
    }
    return chunks;
  }

  private static void requireCodec(ColumnChunkMetaData chunk) throws IOException {
    CompressionCodecName codec = chunk.getCodec();
    try {
      if (CODEC_CLASSES.containsKey(codec)) {
        Class.forName(CODEC_CLASSES.get(codec), false, ProjectedFooter.class.getClassLoader());
      }
    } catch (ClassNotFoundException e) {
      throw new IOException(
          "column %s needs the codec %s, which is missing: add the library with the class %s, or"
                  .formatted(chunk.getPath().toDotString(), codec, CODEC_CLASSES.get(codec))
              + " write the file with Snappy or Zstandard",
          e);
    }
  }

  private static long checksum(List<BlockMetaData> groups) {
    ByteWriter layout = new ByteWriter();
    for (BlockMetaData group : groups) {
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
    return checksum.getValue();
  }

  long rows() {
    return groups.stream().mapToLong(RowGroup::count).sum() - deleted.count();
  }
}
