package billing;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.nio.file.Path;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** Bills invoices under a lock and charges orders. It leaves the whole shutdown to the starter. */
@SpringBootApplication
public class Billing {
  public static void main(String[] args) {
    SpringApplication.run(Billing.class, args);
  }

  @Bean
  ConsistentStore<String, Long> progress(Cluster cluster) {
    return cluster.store("progress", Codec.STRING, Codec.LONG);
  }

  @Bean
  QuorumStore<String, String> paid(Cluster cluster) {
    return QuorumStore.open(cluster, "paid", Codec.STRING, Codec.STRING);
  }

  @Bean
  ApplicationRunner workers(
      Cluster cluster,
      MessageBus bus,
      ConsistentStore<String, Long> progress,
      QuorumStore<String, String> paid,
      @Value("${ledger}") String file) {
    Ledger ledger = new Ledger(Path.of(file), cluster.environment().self().value());
    return arguments -> {
      cluster.ready().thenCompose(ready -> paid.ready()).thenCompose(ready -> bus.ready()).join();
      OrderWorker orders = new OrderWorker(bus, cluster.coordination(), paid, ledger);
      Calls.repeat(() -> bus.create("orders", TopicOptions.of(TopicKind.DURABLE)));
      Calls.repeat(() -> bus.subscribe("orders", SubscribeOptions.group("cash"), orders::handle));
      new Thread(orders).start();
      new Thread(new InvoiceWorker(cluster.coordination().lock("billing"), progress, ledger))
          .start();
      ledger.add("ready", Long.toString(ProcessHandle.current().pid()));
    };
  }
}
