package io.quorate.examples.rights;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.Environment;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Transport;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.quorum.QuorumStore;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tries every service of a node that has every kind of component, with each role. */
@Tag("slow")
class ServicesTest {
  /** These services check each request themselves; see {@link GrantsTest}. */
  private static final List<String> FOR_CLIENTS =
      List.of(
          "quorate\\.(admin|peers|peers\\.left)",
          "raft-bundles",
          "raft-clients",
          "stores",
          "(sessions|broker-members)-quorate-topics");

  private static final List<String> FOR_MEMBERS =
      List.of(
          "raft",
          "topics-quorate-topics",
          "quorate\\.(founders|identity|lineage|list\\.\\w+)",
          "checkpoint(s|-handover)\\.ranker",
          "dir-(eventual|merging|quorum)-repair\\.\\w+",
          "(eventual|merging)(-handover|-members|-repair)?\\.[\\w-]+",
          "quorum(-handover|-moves|-placement|-repair|-roots|-scan)?\\.[\\w-]+");

  @Test
  void every_service_has_a_rule_and_keeps_it(@TempDir Path directory)
      throws IOException, ReflectiveOperationException {
    try (Guarded node = new Guarded(directory, "members n1 n2\noperators ada")) {
      Cluster cluster = node.cluster;
      ShardOptions shards = new ShardOptions(2, 1, Optional.empty());
      cluster.sharded("accounts", Codec.STRING, Codec.LONG, shards);
      QuorumStore.open(cluster, "features", Codec.STRING, Codec.LONG);
      EventualStore.open(cluster, "clicks", Codec.STRING, Codec.LONG);
      MergingStore.open(cluster, "highest", Codec.STRING, Codec.LONG, 0L, Math::max);
      CheckpointStore.open(cluster, "ranker");
      cluster.ready().join();
      Environment member = node.peer("n2");
      Environment operator = node.peer("ada");
      Environment client = node.peer("web");

      Set<String> services = servicesOf(cluster.environment().transport());
      for (String service : services) {
        boolean forMembers = FOR_MEMBERS.stream().anyMatch(service::matches);
        assertThat(FOR_CLIENTS.stream().anyMatch(service::matches))
            .as("%s has exactly one rule", service)
            .isNotEqualTo(forMembers);
        assertThat(isRefused(member, service)).as(service).isFalse();
        assertThat(isRefused(operator, service)).as(service).isEqualTo(forMembers);
        assertThat(isRefused(client, service)).as(service).isEqualTo(forMembers);
      }
      // The kinds that Raft's replicas send to each other are for members, in a service for all.
      byte[] comparison =
          ClientService.header(ClientService.OUTCOMES, ClientService.idOf("quorate-topics"))
              .toByteArray();
      assertThat(isRefused(member, "raft-clients", comparison)).isFalse();
      assertThat(isRefused(operator, "raft-clients", comparison)).isTrue();
      assertThat(Stream.concat(FOR_CLIENTS.stream(), FOR_MEMBERS.stream()))
          .allMatch(rule -> services.stream().anyMatch(service -> service.matches(rule)));
    }
  }

  private static Set<String> servicesOf(Transport transport) throws ReflectiveOperationException {
    Map<?, ?> open = (Map<?, ?>) field(field(transport, "services"), "open");
    return open.keySet().stream()
        .map(String::valueOf)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static Object field(Object owner, String name) throws ReflectiveOperationException {
    Field field = owner.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field.get(owner);
  }

  private static boolean isRefused(Environment peer, String service)
      throws ReflectiveOperationException {
    return isRefused(peer, service, new byte[0]);
  }

  private static boolean isRefused(Environment peer, String service, byte[] request)
      throws ReflectiveOperationException {
    Map<?, ?> open = (Map<?, ?>) field(field(peer.transport(), "services"), "open");
    Endpoint endpoint =
        open.get(service) instanceof Endpoint own
            ? own
            : peer.transport().open(service, peer.eventLoop("test"), Handler.NONE);
    return endpoint
        .request(Guarded.NODE, request, Duration.ofSeconds(30))
        .handle((answer, failure) -> String.valueOf(failure).contains("right to write service/"))
        .join();
  }
}
