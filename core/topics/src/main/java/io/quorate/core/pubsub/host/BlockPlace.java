package io.quorate.core.pubsub.host;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lsm.FileExtent;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * The place of a block in the files of a {@link FileBrokerHistory}. Snapshots refer to it as {@code
 * FileExtent | (text file | varint bytes)*}, with names in place of paths. Releases up to 0.4.0
 * refuse all bytes after the extent.
 *
 * @param extent has the block, or its {@link BlockRecipe} if there are {@code sources}
 * @param sources the batch files from which the recipe takes bytes
 */
record BlockPlace(MessageFile file, FileExtent extent, List<Share> sources) {
  private static final int MAX_NAME_BYTES = 64;

  /** The bytes that a block uses of one file. */
  record Share(MessageFile file, int bytes) {}

  /** The shares of all files. */
  List<Share> shares() {
    List<Share> all = new ArrayList<>(sources);
    all.add(new Share(file, extent.length()));
    return all;
  }

  /** Reads and checks the block. Any thread, while the files are open. */
  byte[] read() {
    byte[] stored = extent.read(file.file);
    return sources.isEmpty()
        ? stored
        : BlockRecipe.assemble(stored, sources.stream().map(each -> each.file().file).toList());
  }

  void write(ByteWriter out) {
    extent.write(out);
    sources.forEach(source -> out.text(source.file().name).varint(source.bytes()));
  }

  /** Reads all of {@code in}, which refers to {@code files} by their names. */
  static BlockPlace decode(ByteReader in, Map<String, MessageFile> files) {
    FileExtent extent = FileExtent.decode(in);
    MessageFile file = files.get(extent.path());
    long end = extent.position() + extent.length();
    if (file == null || end > file.size) {
      throw in.malformed(
          "messages at " + extent.position() + " to " + end + " of " + extent.path());
    }
    List<Share> sources = new ArrayList<>();
    while (in.remaining() > 0) {
      String name = in.text(MAX_NAME_BYTES, "file");
      if (!files.containsKey(name)) {
        throw in.malformed("messages in " + name);
      }
      sources.add(new Share(files.get(name), in.varint(Integer.MAX_VALUE, "bytes")));
    }
    // All blocks of a file share its name.
    FileExtent shared = new FileExtent(file.name, extent.position(), extent.length(), extent.crc());
    return new BlockPlace(file, shared, List.copyOf(sources));
  }
}
