package shop;

import io.quorate.clients.BalancingInterceptor;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.spring.QuorateBalancers;
import io.quorate.spring.QuorateGuards;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.web.client.RestClient;

/**
 * A shop with prices, carts, a checkout, booked orders, and recommendations from another service.
 */
@SpringBootApplication
public class Shop {
  public static void main(String[] args) {
    SpringApplication.run(Shop.class, args);
  }

  @Bean
  ConsistentStore<String, String> prices(Cluster cluster) {
    return cluster.store("prices", Codec.STRING, Codec.STRING);
  }

  @Bean
  QuorumStore<String, String> carts(Cluster cluster) {
    return QuorumStore.open(cluster, "carts", Codec.STRING, Codec.STRING);
  }

  @Bean
  RestClient rankerClient(QuorateBalancers balancers, QuorateGuards guards) {
    return RestClient.builder()
        .baseUrl("http://ranker")
        .requestInterceptor(
            BalancingInterceptor.of(balancers.get("ranker"), guards.get("ranker-replicas")))
        .build();
  }
}
