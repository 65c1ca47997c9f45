package orders;

import io.micrometer.core.instrument.MeterRegistry;
import io.quorate.consensus.cluster.Cluster;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** Runs {@link Orders} on the cluster of the starter. */
@SpringBootApplication
public class OrdersOnBoot {
  public static void main(String[] args) {
    try (var context = SpringApplication.run(OrdersOnBoot.class, args)) {
      Orders.run(context.getBean(Cluster.class), context.getBean(MeterRegistry.class));
    }
  }
}
