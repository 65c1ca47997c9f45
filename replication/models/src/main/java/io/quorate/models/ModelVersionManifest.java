package io.quorate.models;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.models.core.RegistryListCodec;
import io.quorate.replication.checkpoint.CheckpointInfo;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The files of a version. Encoded as {@code int8 version, 1 | list of (text name, varint bytes,
 * text sha256)}.
 */
record ModelVersionManifest(List<Item> items) {
  private static final int VERSION = 1;

  record Item(String name, long bytes, String sha256) {}

  /**
   * In a version's checkpoint, the shard {@code N} is the file that the metadata {@code file.N}
   * names.
   */
  static ModelVersionManifest of(CheckpointInfo info) {
    return new ModelVersionManifest(
        info.shards().stream()
            .map(shard -> new Item(fileOf(info, shard.name()), shard.bytes(), shard.sha256()))
            .toList());
  }

  static String fileOf(CheckpointInfo info, String shard) {
    return info.metadata().get("file." + shard);
  }

  /** Identifies the content. The name of a single file is no part of it. */
  String digest() {
    if (items.size() == 1) {
      return items.get(0).sha256;
    }
    String list =
        items.stream().map(item -> item.sha256 + " " + item.name).collect(Collectors.joining("\n"));
    return HexFormat.of().formatHex(sha256().digest(Codec.STRING.encode(list)));
  }

  static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JVM has SHA-256", e);
    }
  }

  SortedMap<String, Long> sizes() {
    SortedMap<String, Long> sizes = new TreeMap<>();
    items.forEach(item -> sizes.put(item.name, item.bytes));
    return sizes;
  }

  ByteWriter encode() {
    ByteWriter out = new ByteWriter().int8(VERSION);
    RegistryListCodec.write(
        out, items, item -> out.text(item.name).varint(item.bytes).text(item.sha256));
    return out;
  }

  static ModelVersionManifest read(ByteReader in) {
    in.expectVersion(VERSION, "files of a model");
    return new ModelVersionManifest(
        RegistryListCodec.read(
            in, () -> new Item(ModelNameValidator.file(in.text()), in.varint(), in.text())));
  }
}
