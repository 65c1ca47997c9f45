package io.quorate.examples.regions;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.codec.Codec;
import io.quorate.models.ModelRegistry;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.resilience.serving.Model;
import java.io.IOException;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.stream.IntStream;

/** A cluster of one node in region 2, with a store and a model registry, on default options. */
final class Origin {
  static final String NAME = "origin";
  static final String ADDRESS = Rig.host(2) + ":7400";
  static final String STORE = "profiles";
  static final String MODEL = "ranker";
  static final int VALUE_BYTES = 10_000;

  private static final int WRITES_AT_ONCE = 100;

  private Origin() {}

  /** Starts the node on the files in {@code directory}, and waits until it is ready. */
  static RemoteProcess start(String directory) throws IOException {
    RemoteProcess process = new RemoteProcess(2, Rig.java(Origin.class, directory));
    process.answer();
    return process;
  }

  public static void main(String... arguments) {
    Rig.run(() -> serve(arguments[0]));
  }

  private static void serve(String directory) throws Exception {
    Cluster cluster =
        Cluster.open(
            ClusterOptions.of(NAME, NAME + "=" + ADDRESS).withDirectory(Rig.file(directory)));
    var store = cluster.store(STORE, Codec.STRING, Codec.BYTES);
    Model<Integer, Integer> model = inputs -> inputs;
    var registry = ModelRegistry.open(cluster, files -> model);
    registry.ready().join();
    System.out.println("ready");
    RemoteProcess.serve(words -> {
      switch (words.get(0)) {
        case "fill" -> fill(store::put, Integer.parseInt(words.get(1)));
        case "get" -> {
          return store.get(words.get(1)).join().map(found -> found.value().length).orElse(0);
        }
        case "publish" -> {
          ShardSource file = ShardSource.of(randomBytes(Integer.parseInt(words.get(2))));
          registry.publish(MODEL, words.get(1), Map.of("model.bin", file)).join();
        }
        // The release of a later version outlasts its download.
        case "release" -> registry.release(MODEL, words.get(1)).whenComplete(Origin::printFailure);
        default -> throw new IllegalArgumentException("no command is called " + words);
      }
      return "done";
    });
  }

  private static void printFailure(Void released, Throwable failure) {
    if (failure != null) {
      failure.printStackTrace(System.err);
    }
  }

  static byte[] randomBytes(int count) {
    byte[] bytes = new byte[count];
    new SplittableRandom().nextBytes(bytes);
    return bytes;
  }

  /** Writes {@code bytes} in values of {@link #VALUE_BYTES}, with the keys {@code key-0} and up. */
  static void fill(BiFunction<String, byte[], CompletableFuture<?>> put, int bytes) {
    byte[] value = randomBytes(VALUE_BYTES);
    for (int from = 0; from < bytes / VALUE_BYTES; from += WRITES_AT_ONCE) {
      IntStream.range(from, from + WRITES_AT_ONCE)
          .mapToObj(key -> put.apply("key-" + key, value))
          .toList()
          .forEach(CompletableFuture::join);
    }
  }
}
