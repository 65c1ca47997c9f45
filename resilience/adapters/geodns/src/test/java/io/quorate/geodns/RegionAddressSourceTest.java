package io.quorate.geodns;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RegionAddressSourceTest {
  private static String logOfOpening(Map<String, List<InetAddress>> addresses) {
    PrintStream errors = System.err;
    ByteArrayOutputStream log = new ByteArrayOutputStream();
    System.setErr(new PrintStream(log, true, StandardCharsets.UTF_8));
    try {
      new RegionAddressSource(new Regions().router, addresses, Regions.NETWORKS);
    } finally {
      System.setErr(errors);
    }
    return log.toString(StandardCharsets.UTF_8);
  }

  @Test
  void a_warning_names_the_regions_without_ipv6_only_if_others_have_it() {
    List<InetAddress> both = Regions.ADDRESSES.get("eu");
    List<InetAddress> ipv4 = Regions.ADDRESSES.get("us");

    assertThat(logOfOpening(Regions.ADDRESSES)).contains("no IPv6 address", "regions=[ap, us]");
    assertThat(logOfOpening(Map.of("eu", both, "us", both, "ap", List.of())))
        .doesNotContain("IPv6");
    assertThat(logOfOpening(Map.of("eu", ipv4, "us", ipv4, "ap", ipv4))).doesNotContain("IPv6");
  }
}
