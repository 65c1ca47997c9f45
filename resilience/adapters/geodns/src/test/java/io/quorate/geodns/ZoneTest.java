package io.quorate.geodns;

import static io.quorate.geodns.Asker.answers;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.handler.codec.dns.DnsRecord;
import io.netty.handler.codec.dns.DnsRecordType;
import io.netty.handler.codec.dns.DnsResponse;
import io.netty.handler.codec.dns.DnsResponseCode;
import io.netty.handler.codec.dns.DnsSection;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the zone's answers, question by question. */
class ZoneTest {
  private static final String API = "api.v1.geo.example.";

  private final Regions regions = new Regions();
  private final List<Asker> askers = new ArrayList<>();
  private final Asker asker = asker(regions.zone(Regions.NETWORKS));

  private Asker asker(GeoDns.Builder zone) {
    Asker made = new Asker(zone);
    askers.add(made);
    return made;
  }

  @AfterEach
  void close() {
    askers.forEach(Asker::close);
  }

  @Test
  void a_client_is_led_to_the_region_that_is_near_its_network() {
    DnsResponse asian = asker.askFrom("203.0.113.0/24", API, DnsRecordType.A);

    assertThat(answers(asian)).containsExactly("192.0.2.3");
    assertThat(asian.isAuthoritativeAnswer()).isTrue();
    assertThat(Asker.scope(asian)).isEqualTo(24);
    assertThat(answers(asker.askFrom("2001:db8:7::/56", API, DnsRecordType.A)))
        .containsExactly("192.0.2.3");
  }

  @Test
  void clients_near_a_region_without_addresses_get_the_next_one() {
    Map<String, List<InetAddress>> some = new HashMap<>(Regions.ADDRESSES);
    some.put("us", List.of());
    Asker other =
        asker(
            GeoDns.zone("geo.example")
                .nameServer("ns1.geo.example", "192.0.2.53")
                .name(API, regions.router, some, Regions.NETWORKS));

    assertThat(answers(other.askFrom("198.51.100.0/24", API, DnsRecordType.A)))
        .containsExactly("192.0.2.1");
  }

  @Test
  void without_a_subnet_the_resolver_stands_for_its_clients() {
    assertThat(answers(asker.ask(API, DnsRecordType.A))).containsExactly("192.0.2.2");
    DnsResponse secret = asker.askFrom("0.0.0.0/0", API, DnsRecordType.A);
    assertThat(answers(secret)).containsExactly("192.0.2.2");
    assertThat(Asker.scope(secret)).isZero();
  }

  @Test
  void a_region_that_dies_leaves_the_answers_within_their_time_to_live() {
    regions.runFor(Duration.ofSeconds(5));
    assertThat(answers(asker.ask(API, DnsRecordType.A))).containsExactly("192.0.2.2");

    regions.down.add("us");
    regions.runFor(Duration.ofSeconds(10));

    DnsResponse after = asker.ask(API, DnsRecordType.A);
    assertThat(answers(after)).containsExactly("192.0.2.1");
    assertThat(after.<DnsRecord>recordAt(DnsSection.ANSWER).timeToLive()).isEqualTo(10);
    assertThat(answers(asker.askFrom("203.0.113.0/24", API, DnsRecordType.A)))
        .as("control: others stay where they are")
        .containsExactly("192.0.2.3");

    regions.down.clear();
    regions.runFor(Duration.ofMinutes(1));
    assertThat(answers(asker.ask(API, DnsRecordType.A))).containsExactly("192.0.2.2");
  }

  @Test
  void if_no_region_is_well_there_is_an_answer_all_the_same() {
    regions.down.addAll(Regions.ADDRESSES.keySet());
    regions.runFor(Duration.ofSeconds(20));

    assertThat(answers(asker.ask(API, DnsRecordType.A))).containsExactly("192.0.2.2");
  }

  @Test
  void what_the_zone_has_not_is_denied_with_its_soa_record() {
    DnsResponse unknown = asker.ask("nobody.geo.example.", DnsRecordType.A);
    assertThat(unknown.code()).isEqualTo(DnsResponseCode.NXDOMAIN);
    assertThat(Asker.data(unknown, DnsSection.AUTHORITY)).containsExactly("SOA");

    for (DnsResponse empty :
        List.of(
            asker.ask(API, DnsRecordType.MX),
            asker.ask(API, DnsRecordType.AAAA), // us has none
            asker.ask("v1.geo.example.", DnsRecordType.A))) { // only names below it
      assertThat(empty.code()).isEqualTo(DnsResponseCode.NOERROR);
      assertThat(answers(empty)).isEmpty();
      assertThat(Asker.data(empty, DnsSection.AUTHORITY)).containsExactly("SOA");
    }
  }

  @Test
  void the_zone_tells_of_itself() {
    assertThat(answers(asker.ask("geo.example.", DnsRecordType.SOA))).containsExactly("SOA");
    assertThat(answers(asker.ask("geo.example.", DnsRecordType.NS))).containsExactly("NS");
    assertThat(answers(asker.ask("ns1.geo.example.", DnsRecordType.A)))
        .containsExactly("192.0.2.53");
    assertThat(asker.ask("example.", DnsRecordType.SOA).code()).isEqualTo(DnsResponseCode.REFUSED);
  }

  @Test
  void a_name_comes_back_as_it_was_written() {
    DnsResponse response = asker.ask("aPi.V1.gEo.example.", DnsRecordType.A);

    assertThat(response.recordAt(DnsSection.QUESTION).name()).isEqualTo("aPi.V1.gEo.example.");
    assertThat(response.recordAt(DnsSection.ANSWER).name()).isEqualTo("aPi.V1.gEo.example.");
  }

  @Test
  void newer_versions_of_edns_and_malformed_options_are_refused_as_the_rfcs_say() {
    DnsResponse version =
        asker.read(asker.send(asker.query(API, DnsRecordType.A, 512, 1, new byte[0])));
    assertThat(answers(version)).isEmpty();
    assertThat(version.recordAt(DnsSection.ADDITIONAL).timeToLive() >>> 24).isEqualTo(1);

    for (byte[] options :
        new byte[][] {
          {0, 8, 0},
          {0, 8, 0, 9, 1},
          {0, 8, 0, 4, 0, 9, 0, 0},
          {0, 8, 0, 4, 0, 1, 24, 0},
          {0, 8, 0, 5, 0, 1, 1, 0, 1}
        }) {
      assertThat(asker.read(asker.send(asker.query(API, DnsRecordType.A, 512, 0, options))).code())
          .isEqualTo(DnsResponseCode.FORMERR);
    }
  }

  @Test
  void an_answer_that_is_too_long_for_a_datagram_says_so() {
    String[] many = new String[40];
    for (int i = 0; i < many.length; i++) {
      many[i] = "192.0.2." + i;
    }
    Asker asker = asker(GeoDns.zone("example").nameServer("ns.example", many));

    DnsResponse small = asker.ask("ns.example.", DnsRecordType.A);
    assertThat(small.isTruncated()).isTrue();
    assertThat(answers(small)).isEmpty();
    byte[] large = asker.send(asker.query("ns.example.", DnsRecordType.A, 4096, 0, new byte[0]));
    assertThat(large).hasSizeBetween(513, 1232);
    assertThat(answers(asker.read(large))).hasSize(40);
  }

  @Test
  void whatever_becomes_of_the_users_map_there_is_an_answer() {
    List<Nearest> broken = new ArrayList<>();
    broken.add(client -> {
      throw new StackOverflowError();
    });
    broken.add(client -> null);
    broken.add(client -> new Nearest.Ranking(List.of("atlantis"), 0));
    for (Nearest nearest : broken) {
      assertThat(answers(asker(regions.zone(nearest)).ask(API, DnsRecordType.A)))
          .containsExactly("192.0.2.1");
    }
  }

  @Test
  void all_clients_within_the_scope_of_an_answer_get_the_same_one() {
    Networks wide = Networks.builder().network("100.64.0.0/10", "us", "eu").build();
    Asker asker = asker(regions.zone(wide));
    regions.runFor(Duration.ofSeconds(5));
    regions.down.add("us");
    regions.runFor(Duration.ofSeconds(20));
    regions.down.clear();
    Set<Integer> scopes = new TreeSet<>();
    for (int second = 0; second < 60; second++) {
      regions.runFor(Duration.ofSeconds(1));
      Set<String> shared = new TreeSet<>();
      for (int network = 0; network < 16; network++) {
        DnsResponse answer = asker.askFrom("100.64." + network + ".0/24", API, DnsRecordType.A);
        scopes.add(Asker.scope(answer));
        if (Asker.scope(answer) < 24) {
          shared.addAll(answers(answer));
        }
      }
      assertThat(shared).as("second " + second).hasSizeLessThanOrEqualTo(1);
    }
    assertThat(scopes).containsExactly(10, 24);
  }

  @Test
  void an_answer_that_the_users_map_did_not_decide_is_for_one_client() {
    Nearest broken =
        client -> {
          throw new IllegalStateException("no map");
        };
    DnsResponse answer =
        asker(regions.zone(broken)).askFrom("203.0.113.0/24", API, DnsRecordType.A);
    assertThat(Asker.scope(answer)).isEqualTo(32);
  }

  @Test
  void errors_have_an_opt_record_and_the_do_bit_is_returned() {
    byte[] query = asker.query(API, DnsRecordType.A, 1232, 0, new byte[0]);
    query[query.length - 4] |= (byte) 0x80;
    DnsResponse answer = asker.read(asker.send(query));
    assertThat(answer.recordAt(DnsSection.ADDITIONAL).timeToLive()).isEqualTo(0x8000);

    query[2] |= 0x20; // NOTIFY
    DnsResponse unknown = asker.read(asker.send(query));
    assertThat(unknown.code()).isEqualTo(DnsResponseCode.NOTIMP);
    assertThat(unknown.count(DnsSection.ADDITIONAL)).isEqualTo(1);

    DnsResponse malformed =
        asker.read(asker.send(asker.query(API, DnsRecordType.A, 1232, 0, new byte[] {0, 8, 0})));
    assertThat(malformed.code()).isEqualTo(DnsResponseCode.FORMERR);
    assertThat(malformed.count(DnsSection.ADDITIONAL)).isEqualTo(1);
  }

  @Test
  void zone_transfers_are_refused() {
    for (DnsRecordType type : List.of(DnsRecordType.AXFR, DnsRecordType.IXFR)) {
      DnsResponse response = asker.ask("geo.example.", type);
      assertThat(response.code()).isEqualTo(DnsResponseCode.REFUSED);
      assertThat(response.count(DnsSection.AUTHORITY)).isZero();
    }
  }

  @Test
  void a_label_with_a_dot_is_not_taken_for_two_labels() {
    byte[] query = asker.query(API, DnsRecordType.A, 0, 0, null);
    query[12] = 6; // "api.v1" instead of "api" and "v1"
    query[16] = '.';
    assertThat(answers(asker.read(asker.send(query)))).isEmpty();
  }

  @Test
  void records_that_do_not_depend_on_health_live_for_an_hour() {
    DnsResponse servers = asker.ask("geo.example.", DnsRecordType.NS);
    assertThat(servers.<DnsRecord>recordAt(DnsSection.ANSWER).timeToLive()).isEqualTo(3600);
    DnsResponse server = asker.ask("ns1.geo.example.", DnsRecordType.A);
    assertThat(server.<DnsRecord>recordAt(DnsSection.ANSWER).timeToLive()).isEqualTo(3600);
  }

  @Test
  void bad_settings_are_refused_by_name() {
    assertThatThrownBy(() -> GeoDns.zone("geo..example")).hasMessageContaining("geo..example");
    assertThatThrownBy(() -> GeoDns.zone("a").responder()).hasMessageContaining("name server");
    assertThatThrownBy(() -> GeoDns.zone("a").nameServer("ns.a").responder())
        .hasMessageContaining("name server ns.a. is in the zone a. and needs an address");
    assertThatThrownBy(() -> GeoDns.zone("a").nameServer("ns.a", "ns.b"))
        .hasMessageContaining("ns.b");
    assertThatThrownBy(() -> GeoDns.zone("a").nameServer("ns.b", "192.0.2.1"))
        .hasMessageContaining("ns.b");
    assertThatThrownBy(
            () -> GeoDns.zone("a").name("x.a", regions.router, Map.of(), Regions.NETWORKS))
        .hasMessageContaining("[ap, eu, us]");
    assertThatThrownBy(() -> GeoDns.zone("a").timeToLive(Duration.ofDays(2)))
        .hasMessageContaining("PT48H");
  }

  @Test
  void a_question_is_repeated_byte_for_byte() {
    byte[] query = asker.query(API, DnsRecordType.A, 0, 0, null);
    query[13] = (byte) 0xC3; // the UTF-8 form of an umlaut
    query[14] = (byte) 0xBC;
    byte[] response = asker.send(query);
    assertThat(Arrays.copyOfRange(response, 12, query.length))
        .isEqualTo(Arrays.copyOfRange(query, 12, query.length));
    assertThat(response[3] & 0xF).isEqualTo(DnsResponseCode.NXDOMAIN.intValue());
  }

  @Test
  void twenty_addresses_fit_a_datagram_and_each_comes_first_in_turn() {
    String[] twenty = new String[21];
    Arrays.setAll(twenty, i -> "192.0.2." + i % 20);
    Asker many = asker(GeoDns.zone("geo.example").nameServer(API, twenty));
    Set<String> first = new TreeSet<>();
    byte[] query = many.query(API, DnsRecordType.A, 0, 0, null);
    for (int id = 0; id < 20; id++) {
      query[1] = (byte) id;
      List<String> answers = answers(many.read(many.send(query)));
      assertThat(answers).hasSize(20);
      first.add(answers.get(0));
    }
    assertThat(first).hasSize(20);
  }

  @Test
  void a_private_network_without_an_entry_is_located_by_its_resolver() {
    DnsResponse forwarded = asker.askFrom("192.168.1.0/24", API, DnsRecordType.A);
    assertThat(answers(forwarded)).containsExactly("192.0.2.2");
    assertThat(Asker.scope(forwarded)).isEqualTo(16);

    Asker listed =
        asker(
            regions.zone(
                Networks.builder()
                    .network("198.51.100.0/24", "us")
                    .network("10.0.0.0/8", "ap")
                    .build()));
    assertThat(answers(listed.askFrom("10.1.1.0/24", API, DnsRecordType.A)))
        .containsExactly("192.0.2.3");
  }

  @Test
  void the_scope_of_an_ipv4_network_in_ipv6_form_counts_ipv6_bits() {
    DnsResponse mapped = asker.askFrom("::ffff:203.0.113.0/120", API, DnsRecordType.A);
    assertThat(answers(mapped)).containsExactly("192.0.2.3");
    assertThat(Asker.scope(mapped)).isEqualTo(120);
  }
}
