package io.quorate.geodns;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** The longest prefix wins, and the answer has the right scope. */
class NetworksTest {
  private static final Networks NETWORKS =
      Networks.builder()
          .network("10.0.0.0/8", "eu")
          .network("10.1.0.0/16", "us")
          .network("0.0.0.0/1", "ap")
          .network("2001:db8::/32", "ap")
          .build();

  private static Nearest.Ranking of(String client) {
    return NETWORKS.regionsFor(IpAddressParser.of(client));
  }

  @Test
  void the_longest_prefix_counts() {
    assertThat(of("10.1.2.3")).isEqualTo(new Nearest.Ranking(List.of("us"), 16));
    assertThat(of("10.128.0.1").regions()).containsExactly("eu");
    assertThat(of("11.0.0.1").regions()).containsExactly("ap");
    assertThat(of("192.0.2.1").regions()).isEmpty();
    assertThat(of("2001:db8::1")).isEqualTo(new Nearest.Ranking(List.of("ap"), 32));
    assertThat(of("2001:db9::1").regions()).isEmpty();
  }

  @Test
  void all_clients_that_share_the_deciding_bits_get_the_same_regions() {
    Random random = new Random(1);
    for (int i = 0; i < 20_000; i++) {
      byte[] client = new byte[4];
      random.nextBytes(client);
      client[0] = (byte) (random.nextBoolean() ? 10 : random.nextInt(256));
      client[1] = (byte) random.nextInt(4);
      Nearest.Ranking ranking = NETWORKS.regionsFor(IpAddressParser.of(client));
      byte[] neighbour = client.clone();
      for (int bit = ranking.prefixLength(); bit < 32; bit++) {
        neighbour[bit / 8] ^= (byte) (random.nextInt(2) << 7 - bit % 8);
      }
      InetAddress other = IpAddressParser.of(neighbour);
      assertThat(NETWORKS.regionsFor(other)).as(other.toString()).isEqualTo(ranking);
    }
  }

  @Test
  void what_is_no_network_is_refused() {
    for (String network : List.of("", "10.0.0.0", "10.0.0.0/33", "10.0.0/8", "a/8", "::/129")) {
      assertThatThrownBy(() -> Networks.builder().network(network, "eu"))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("was " + network);
    }
  }
}
