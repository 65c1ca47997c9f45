package io.quorate.examples.regions;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.TlsOptions;
import io.quorate.models.ModelFiles;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ReleaseOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.resilience.serving.Model;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** One member of {@link MainJob}, with TLS and a rights file. Its argument is its region. */
final class RegionNode {
  static final List<Integer> REGIONS = List.of(1, 2, 3);
  static final String STORE = "orders";
  static final String MODEL = "ranker";
  static final int STEPS = 8;

  /** Each step moves 2 MB each way. */
  private static final ParameterLayout LAYOUT = ParameterLayout.of("weights", 500_000);

  private static final int SHARDS = 2;

  private final Cluster cluster;
  private final ConsistentStore<String, Long> orders;
  private final ModelRegistry<Integer, Float> models;

  private RegionNode(int region) {
    String initialMembers =
        REGIONS.stream()
            .map(each -> name(each) + "=" + address(each))
            .collect(Collectors.joining(","));
    cluster =
        Cluster.open(
            ClusterOptions.of(name(region), initialMembers)
                .withDirectory(Rig.file(name(region)))
                .withTls(tls(name(region)))
                .withRaft(RaftOptions.defaults().withLeaderZone("zone-2"))
                .withEnvironment(
                    node -> node.withZone("zone-" + region).withRights(Rig.file("rights"))));
    orders = cluster.store(STORE, Codec.STRING, Codec.LONG);
    models = ModelRegistry.open(cluster, RegionNode::load);
  }

  public static void main(String... arguments) {
    Rig.run(() -> RemoteProcess.serve(new RegionNode(Integer.parseInt(arguments[0]))::perform));
  }

  static String name(int region) {
    return "node-" + region;
  }

  static String address(int region) {
    return Rig.host(region) + ":7400";
  }

  static TlsOptions tls(String name) {
    return TlsOptions.of(Rig.file(name + ".crt"), Rig.file(name + ".key"), Rig.file("ca.crt"));
  }

  /** The model answers with the parameter that its input selects. */
  static Model<Integer, Float> load(ModelFiles files) throws IOException {
    float[] weights = files.weights().parameters(LAYOUT);
    return inputs -> inputs.stream().map(index -> weights[index]).toList();
  }

  /** The value that a night trains into the parameter {@code index}. */
  static float target(int night, int index) {
    return night + index % 7;
  }

  private Object perform(List<String> words) throws IOException {
    switch (words.get(0)) {
      case "ready" -> cluster.ready().thenCompose(member -> models.ready()).join();
      case "leader" -> {
        return cluster.coordination().node().status().leader().map(Object::toString).orElse("none");
      }
      case "term" -> {
        return cluster.coordination().node().status().term();
      }
      case "sync-micros" -> {
        return quickestSyncMicros();
      }
      case "night" -> trainAndRelease(Integer.parseInt(words.get(1)));
      case "missing" -> {
        return missing(words.subList(1, words.size()).stream());
      }
      default -> throw new IllegalArgumentException("no command is called " + words);
    }
    return "done";
  }

  private static long quickestSyncMicros() throws IOException {
    long leastNanos = Long.MAX_VALUE;
    try (FileChannel file = FileChannel.open(Rig.file("rights"), StandardOpenOption.WRITE)) {
      for (int i = 0; i < 10; i++) {
        long startNanos = System.nanoTime();
        file.force(false);
        leastNanos = Math.min(leastNanos, System.nanoTime() - startNanos);
      }
    }
    return leastNanos / 1_000;
  }

  /** Counts the orders that the replica of this node lacks, once it has caught up. */
  private long missing(Stream<String> numbers) {
    orders.get("none").join();
    return numbers
        .filter(number ->
            orders
                .get(number, Read.LOCAL)
                .join()
                .filter(found -> found.value() == Long.parseLong(number))
                .isEmpty())
        .count();
  }

  private void trainAndRelease(int night) {
    Environment node = cluster.environment();
    TrainingOptions options = TrainingOptions.of(MODEL, "weights-1", SHARDS, 42);
    GradientFunction<Integer> squaredError =
        (weights, shard, sum, context) -> {
          double loss = 0;
          for (int i = 0; i < weights.length; i++) {
            float error = weights[i] - target(night, i);
            sum[i] += error;
            loss += error * error / 2;
          }
          return new Loss(loss, 1);
        };
    TrainingJob job =
        TrainingJob.open(
            cluster,
            options,
            TrainingMaster.builder(node, options, Optimizer.sgd(0.75))
                .initial(new float[LAYOUT.size()])
                .steps(STEPS)
                .run(night),
            TrainingWorker.builder(node, options, squaredError, new ShardNumbers())
                .parameters(LAYOUT.size()));
    TrainingModel model = job.model().join();
    String version = "night-" + night;
    models.publish(MODEL, version, model.weights(LAYOUT)).join();
    ReleaseOptions plan =
        ReleaseOptions.defaults().withSteps(50).withStepTime(Duration.ofSeconds(2));
    models.releaseOnce(MODEL, version, plan).join();
    job.shutdown().join();
  }

  private static final class ShardNumbers implements BatchSource<Integer> {
    @Override
    public Integer batch(long epoch, long step, int shard, int shards) {
      return shard;
    }

    @Override
    public long stepsPerEpoch() {
      return STEPS;
    }
  }
}
