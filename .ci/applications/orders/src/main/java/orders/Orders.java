package orders;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.jackson.JsonCodec;
import io.quorate.micrometer.MicrometerMetrics;
import java.time.Duration;
import java.util.List;

/** Stores a record under a lock, and prints it with the library's version and commit. */
public final class Orders {
  record Order(String customer, List<String> items) {}

  private Orders() {}

  public static void main(String[] args) {
    MeterRegistry meters = new SimpleMeterRegistry();
    ClusterOptions options =
        ClusterOptions.of("a", "a=127.0.0.1:0")
            .withEnvironment(node -> node.withMetrics(new MicrometerMetrics(meters)));
    try (Cluster cluster = Cluster.open(options)) {
      run(cluster, meters);
    }
  }

  static void run(Cluster cluster, MeterRegistry meters) {
    cluster.ready().join();
    var orders = cluster.store("orders", Codec.STRING, JsonCodec.of(Order.class));
    cluster
        .coordination()
        .lock("orders")
        .withLock(Duration.ofSeconds(30), held -> orders.put("1", new Order("ada", List.of("tea"))))
        .join();
    if (meters.getMeters().stream()
        .noneMatch(meter -> meter.getId().getName().startsWith("raft"))) {
      throw new IllegalStateException("Micrometer has no meters of the node");
    }
    Report node = Admin.of(cluster.environment()).report().join();
    Order found = orders.get("1").join().orElseThrow().value();
    System.out.println(found + " on " + node.text("release") + " at " + node.text("commit"));
  }
}
