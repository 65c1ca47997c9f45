package io.quorate.core.lsm;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.ArrayList;
import java.util.List;

/**
 * An immutable file of a state. Files with the same name have the same content on all nodes.
 *
 * @param name the name without a directory
 * @param bytes the length
 * @param crc the CRC32C of the content
 */
public record RunFile(String name, long bytes, int crc) {
  /** The beginning of the names of files that the state has written. */
  public static final String PREFIX = "run-";

  /** The beginning of the names of {@link BatchFiles}, which releases up to 0.4.0 never delete. */
  public static final String BATCH_PREFIX = "batch-";

  private static final int MAX_NAME_BYTES = 64;
  private static final int MIN_FILE_BYTES = 6;

  /** {@code text name | varint bytes | int32 crc}. */
  public static final Codec<RunFile> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, RunFile file) {
          out.text(file.name).varint(file.bytes).int32(file.crc);
        }

        @Override
        public RunFile read(ByteReader in) {
          String name = in.text(MAX_NAME_BYTES, "name");
          if (!isName(name)) {
            throw in.malformed("a run called " + name);
          }
          return new RunFile(name, in.varint(), in.int32());
        }
      };

  /** {@code varint files | RunFile*}. */
  public static final Codec<List<RunFile>> LIST =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, List<RunFile> files) {
          out.varint(files.size());
          files.forEach(file -> RunFile.CODEC.write(out, file));
        }

        @Override
        public List<RunFile> read(ByteReader in) {
          int count = in.count(MIN_FILE_BYTES, "files");
          List<RunFile> files = new ArrayList<>(count);
          for (int i = 0; i < count; i++) {
            files.add(RunFile.CODEC.read(in));
          }
          return files;
        }
      };

  /** Returns whether {@code name} may be the name of a run. */
  public static boolean isName(String name) {
    return name.matches("(" + PREFIX + "|" + BATCH_PREFIX + ")[0-9a-f]{16}");
  }
}
