package io.quorate.cli;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.MessageBus;
import java.util.Optional;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;

/** {@link Shop} as a Spring service, again without code for operations. */
@EnableAutoConfiguration
public class SpringShop {
  /** Runs until the process is ended. */
  public static void main(String[] arguments) {
    SpringApplication.run(SpringShop.class, arguments);
  }

  @Bean
  ConsistentStore<String, Long> prices(Cluster cluster) {
    return cluster.store("prices", Codec.STRING, Codec.LONG);
  }

  @Bean
  ShardedStore<String, Long> accounts(Cluster cluster) {
    return cluster.sharded(
        "accounts", Codec.STRING, Codec.LONG, new ShardOptions(4, 5, Optional.empty()));
  }

  @Bean
  ApplicationRunner work(Cluster cluster, MessageBus bus) {
    return arguments -> Shop.work(cluster, bus);
  }
}
