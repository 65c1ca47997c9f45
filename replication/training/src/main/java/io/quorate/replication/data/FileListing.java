package io.quorate.replication.data;

import io.quorate.core.checksum.SplitMix;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * The files of a run in a folder without versions, as a short text: the Base64 of {@code int8
 * version, 1 | varint count | varint differences of the ascending hashes of the names}. The hashes
 * have 40 bits. The description of the batches reveals a file that matches by accident.
 */
final class FileListing {
  /** More files might not fit into the record of a run. */
  static final int MAX_FILES = 20_000;

  private static final int VERSION = 1;

  private FileListing() {}

  static String of(List<String> files) {
    long[] hashes = files.stream().mapToLong(FileListing::hash).sorted().distinct().toArray();
    ByteWriter out = new ByteWriter().int8(VERSION).varint(hashes.length);
    for (int i = 0; i < hashes.length; i++) {
      out.varint(hashes[i] - (i == 0 ? 0 : hashes[i - 1]));
    }
    return Base64.getEncoder().encodeToString(out.toByteArray());
  }

  /** The {@code files} that {@code listing} names; empty if one of its files is missing. */
  static Optional<List<String>> select(String listing, List<String> files) {
    ByteReader in = new ByteReader(Base64.getDecoder().decode(listing));
    in.expectVersion(VERSION, "listing of files");
    Set<Long> hashes = new TreeSet<>();
    long hash = 0;
    for (int left = in.count(1, "files"); left > 0; left--) {
      hash += in.varint();
      hashes.add(hash);
    }
    return Optional.of(files.stream().filter(file -> hashes.contains(hash(file))).toList())
        .filter(listed -> listed.size() >= hashes.size());
  }

  private static long hash(String file) {
    long hash = 0;
    for (int i = 0; i < file.length(); i++) {
      hash = SplitMix.mix(hash + file.charAt(i) + 1);
    }
    return hash >>> 24;
  }
}
