package io.quorate.benchmarks.features;

import io.quorate.models.ModelRegistry;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;

/** Measures checkpoints and published models, each with three copies. */
final class CheckpointRows {
  private static final int LARGE_BYTES = 100_000_000;
  private static final int SMALL_FILES = 100;
  private static final int SMALL_BYTES = 1 << 10;
  private static final String PLAIN = "one plain write and sync";

  private final FeatureCluster cluster;
  private final Path directory;
  private final Turns turns;
  private final SplittableRandom random = new SplittableRandom(1);
  private long step;

  CheckpointRows(FeatureCluster cluster, Path directory, Turns turns) {
    this.cluster = cluster;
    this.directory = directory;
    this.turns = turns;
  }

  List<FeatureFigure> largeFiles() throws Exception {
    byte[] bytes = randomBytes(LARGE_BYTES);
    Path file = directory.resolve("plain");
    Turns.Contender plain = Turns.once(() -> write(file, bytes));
    List<CheckpointStore> stores = cluster.open(node -> CheckpointStore.open(node, "large"));
    Turns.Contender save =
        Turns.once(() -> save(stores.get(0), Map.of("weights", ShardSource.of(bytes))));
    Turns.Rounds saves =
        turns.compare(
            () -> {
              stores.get(0).collect().get();
              return save.call();
            },
            plain);
    stores.forEach(CheckpointStore::close);
    List<ModelRegistry<Double, Double>> models =
        cluster.open(node -> ModelRegistry.<Double, Double>open(node, files -> inputs -> inputs));
    Turns.Rounds publications =
        turns.compare(
            Turns.once(() -> models.get(0).publish("ranker", "" + ++step, file).get()), plain);
    models.forEach(ModelRegistry::close);
    return List.of(
        saves.figure("saving 100 MB", PLAIN, "ms", OperationCost::millis),
        publications.figure("publishing 100 MB", PLAIN, "ms", OperationCost::millis));
  }

  List<FeatureFigure> smallFiles() throws Exception {
    List<CheckpointStore> stores = cluster.open(node -> CheckpointStore.open(node, "small"));
    Turns.Rounds rounds =
        turns.compare(
            saves(stores.get(0), SMALL_FILES, SMALL_BYTES),
            saves(stores.get(0), 1, SMALL_FILES * SMALL_BYTES));
    stores.forEach(CheckpointStore::close);
    return List.of(
        rounds.figure(
            "a checkpoint of 100 files of 1 KiB",
            "one file of 100 KiB",
            "ms of CPU",
            OperationCost::cpuMillis));
  }

  private Turns.Contender saves(CheckpointStore store, int count, int bytes) {
    return turns
        .times(0.5)
        .repeating(
            1,
            () -> {
              Map<String, ShardSource> files = new TreeMap<>();
              for (int i = 0; i < count; i++) {
                files.put("f" + i, ShardSource.of(randomBytes(bytes)));
              }
              save(store, files);
              store.collect().get();
            });
  }

  private void save(CheckpointStore store, Map<String, ShardSource> files) throws Exception {
    store.save(++step, Map.of(), files, SaveProgress.NONE).get();
  }

  private byte[] randomBytes(int count) {
    byte[] bytes = new byte[count];
    random.nextBytes(bytes);
    return bytes;
  }

  /** Changes the content first, so that no later save or publication finds a copy of it. */
  private void write(Path file, byte[] bytes) throws IOException {
    ByteBuffer.wrap(bytes).putLong(random.nextLong());
    Files.deleteIfExists(file);
    try (FileChannel out =
        FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      for (int at = 0; at < bytes.length; ) {
        at += out.write(ByteBuffer.wrap(bytes, at, Math.min(1 << 20, bytes.length - at)));
      }
      out.force(true);
    }
  }
}
