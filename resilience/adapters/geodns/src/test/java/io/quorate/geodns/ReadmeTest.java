package io.quorate.geodns;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.balance.HealthChecker;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.RegionRouter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Runs the example of this module's page. */
class ReadmeTest {
  private final URI eu = URI.create("http://eu.example");
  private final URI us = URI.create("http://us.example");
  private final InetAddress euAddress = IpAddressParser.of("192.0.2.1");
  private final InetAddress usAddress = IpAddressParser.of("192.0.2.2");

  private static CompletableFuture<Boolean> ping(String region) {
    return CompletableFuture.completedFuture(!region.isEmpty());
  }

  @Test
  void two_regions_have_one_name() throws Exception {
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);

    RegionRouter<URI> router =
        RegionRouter.<URI>builder()
            .region("eu", LoadBalancer.of(List.of(eu)))
            .region("us", LoadBalancer.of(List.of(us)))
            .probe((region, timeoutNanos) -> ping(region), HealthChecker.Options.defaults())
            .build();
    GeoDns dns =
        GeoDns.zone("geo.example.com")
            .nameServer("ns1.geo.example.com", "192.0.2.53")
            .name(
                "api.geo.example.com",
                router,
                Map.of("eu", List.of(euAddress), "us", List.of(usAddress)),
                Networks.builder().network("198.51.100.0/24", "us", "eu").build())
            .open(address); // such as 192.0.2.53, port 53

    assertThat(dns.address().getPort()).isPositive();
    dns.close();
    router.close();
  }
}
