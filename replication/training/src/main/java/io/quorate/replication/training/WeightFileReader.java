package io.quorate.replication.training;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/** Reads a safetensors file, or the shards that an index names. */
final class WeightFileReader {
  private WeightFileReader() {}

  static Weights read(Path file) throws IOException {
    if (Files.isDirectory(file)) {
      throw new IOException(file + " is a directory: name a .safetensors file or its index.json");
    }
    if (!file.toString().endsWith(".json")) {
      return readOne(file);
    }
    Map<String, String> shardOfTensor;
    try (InputStream in = Files.newInputStream(file)) {
      shardOfTensor = SafetensorsHeader.weightMap(in.readNBytes(Safetensors.MAX_HEADER_BYTES));
    } catch (IOException e) {
      throw named(file, e);
    }
    List<Weights> shards = new ArrayList<>();
    for (String name : new TreeSet<>(shardOfTensor.values())) {
      if (name.contains("/") || name.contains("\\")) {
        throw new IOException(file + ": shard " + name + " must be in the directory of the index");
      }
      shards.add(readOne(file.resolveSibling(name)));
    }
    try {
      Weights all = Weights.join(shards);
      for (Map.Entry<String, String> tensor : shardOfTensor.entrySet()) {
        if (!all.contains(tensor.getKey())) {
          throw new IOException(
              file + ": shard " + tensor.getValue() + " has no tensor " + tensor.getKey());
        }
      }
      return all;
    } catch (IllegalArgumentException e) {
      throw new IOException(file + ": the shards cannot be joined: " + e.getMessage(), e);
    }
  }

  private static Weights readOne(Path file) throws IOException {
    try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
      return Safetensors.read(in);
    } catch (IOException e) {
      throw named(file, e);
    }
  }

  private static IOException named(Path file, IOException problem) {
    String reason = problem instanceof NoSuchFileException ? "no such file" : problem.getMessage();
    return new IOException(file + ": " + reason, problem);
  }
}
