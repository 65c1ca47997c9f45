package io.quorate.examples;

import static io.quorate.examples.LibraryClasses.LIBRARIES;
import static io.quorate.examples.LibraryClasses.LIBRARIES_AND_MODELS;
import static io.quorate.examples.LibraryClasses.classes;
import static io.quorate.examples.LibraryClasses.topLevel;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.flow.LinkBudget;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.transport.Endpoint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks the dependencies between the compiled classes of the libraries. Protocols are pure, layers
 * use only those below them, and components reach other nodes through the remote layer.
 */
class LayerRulesTest {
  /** Packages in which a protocol is decided, as a pure state machine. */
  private static final List<String> DECIDING =
      List.of(
          "io\\.quorate\\.consensus\\.raft\\.core\\..*",
          "io\\.quorate\\.replication\\.quorum\\.core\\..*",
          "io\\.quorate\\.replication\\.training\\.(core|codec|optimizer)\\..*",
          "io\\.quorate\\.replication\\.parameters\\.core\\..*",
          "io\\.quorate\\.core\\.pubsub\\.broker\\.(?!protocol\\.BrokerConnection).*");

  /** Classes that perform actions, and those that give access to the outside world. */
  private static final String ACTING =
      "io\\.quorate\\.consensus\\.raft\\.(node|client|storage|apply)\\..*"
          + "|io\\.quorate\\.replication\\.([a-z]+\\.(node|rows)|calls|local\\.store|replica|scan)"
          + "\\.(?!(Cell|Key|KeyScanPage|SyncQuorumRule|Topology)\\b).*"
          + "|io\\.quorate\\.core\\.pubsub\\.(bus\\..*|host\\..*|Broker|BrokerHost|MessageBus)"
          + "|io\\.quorate\\.core\\.pubsub\\.broker\\.protocol\\.BrokerConnection"
          + "|io\\.quorate\\.core\\.(transport|storage|wal|callback|future|lifecycle|sim)\\..*"
          + "|io\\.quorate\\.core\\.(Environment|EventLoop|Clock|Metrics)"
          + "|org\\.slf4j\\..*|java\\.util\\.concurrent\\..*";

  private static List<String> waysToAct(String deciding) {
    return LIBRARIES_AND_MODELS.stream()
        .filter(each -> each.getName().matches(deciding))
        .flatMap(each -> each.getDirectDependenciesFromSelf().stream())
        .filter(dependency -> dependency.getTargetClass().getName().matches(ACTING))
        .map(Object::toString)
        .toList();
  }

  @Test
  void what_decides_knows_nothing_that_acts() {
    for (String deciding : DECIDING) {
      assertThat(LIBRARIES.stream().filter(each -> each.getName().matches(deciding)))
          .hasSizeGreaterThan(20);
      assertThat(waysToAct(deciding)).isEmpty();
    }
    assertThat(waysToAct("io\\.quorate\\.consensus\\.raft\\.node\\..*")).isNotEmpty();
    assertThat(waysToAct("io\\.quorate\\.replication\\.quorum\\.node\\..*")).isNotEmpty();
    assertThat(waysToAct("io\\.quorate\\.replication\\.training\\.node\\..*")).isNotEmpty();
    assertThat(waysToAct("io\\.quorate\\.replication\\.parameters\\.node\\..*")).isNotEmpty();
    assertThat(waysToAct("io\\.quorate\\.core\\.pubsub\\.bus\\..*")).isNotEmpty();
    assertThat(waysToAct("io\\.quorate\\.core\\.pubsub\\.host\\..*")).isNotEmpty();
  }

  /** Packages below {@code io.quorate}, with the classes that each must not use. */
  private static final Map<String, String> ABOVE =
      Map.of(
          "consensus.raft.storage", "consensus.raft.(node|client|apply).*",
          "consensus.raft.apply", "consensus.raft.(node|client|storage).*",
          "consensus.raft.client", "consensus.raft.(node|storage).*",
          "consensus.store.state", "consensus.store.(?!state).*",
          "consensus.store.access", "consensus.store.(?!state|access).*",
          "consensus.store.lease", "consensus.store.(?!state|access|lease|Kept$).*",
          "core.transport.rpc", "core.transport.(tcp|InMemory|Network).*",
          "core.transport.tcp", "core.transport.InMemory.*");

  private static List<String> uses(String layer, String others) {
    return LIBRARIES_AND_MODELS.stream()
        .filter(each -> each.getPackageName().equals("io.quorate." + layer))
        .flatMap(each -> each.getDirectDependenciesFromSelf().stream())
        .filter(dependency -> dependency.getTargetClass().getName().matches("io.quorate." + others))
        .map(Object::toString)
        .toList();
  }

  @Test
  void layers_of_raft_the_store_and_the_transport_use_only_those_below_them() {
    ABOVE.forEach((layer, above) -> assertThat(uses(layer, above)).as(layer).isEmpty());
    ABOVE.forEach((layer, above) -> assertThat(uses(layer, ".*")).as(layer).isNotEmpty());
    assertThat(uses("consensus.store.access", "consensus.store.state.*")).isNotEmpty();
  }

  @Test
  void no_cycle_in_raft_the_store_or_the_transport_has_more_than_eight_files() {
    for (String root : List.of("consensus.raft", "consensus.store", "core.transport")) {
      assertThat(Cycles.largest(LIBRARIES, "io.quorate." + root)).as(root).hasSizeBetween(1, 8);
    }
  }

  @Test
  void the_environment_is_in_no_cycle() {
    assertThat(Cycles.through(LIBRARIES, "io.quorate.core.Environment")).isEmpty();
    assertThat(Cycles.through(LIBRARIES, "io.quorate.core.storage.Storage")).isNotEmpty();
  }

  @Test
  void a_cycle_is_found_where_it_is_planted() {
    Map<String, Set<String>> uses =
        Map.of("a", Set.of("b"), "b", Set.of("c"), "c", Set.of("a", "d"), "d", Set.of());

    assertThat(Cycles.largest(uses)).containsExactly("a", "b", "c");
  }

  /** The simple names of the classes in {@code packages} that call a method of this pattern. */
  private static List<String> callers(String packages, String method) {
    return LIBRARIES.stream()
        .filter(each -> each.getPackageName().matches("io.quorate." + packages))
        .filter(each ->
            each.getAccessesFromSelf().stream()
                .anyMatch(call -> call.getTarget().getFullName().matches(method + "\\(.*")))
        .map(each -> topLevel(each).replaceAll(".*\\.", ""))
        .distinct()
        .toList();
  }

  @Test
  void only_the_codec_reads_a_status_by_the_names_of_its_fields() {
    assertThat(callers(".*", ".*status.ReportFields.\\w+"))
        .containsOnly("StatusReportCodec", "ReportFields");
    assertThat(callers(".*", ".*status.(ReportedComponent|NodeStatus).fields"))
        .containsOnly("StatusReportCodec");
    // The handlers of actions read their arguments.
    assertThat(callers(".*", ".*admin.Report.(has|texts?|number|flag|reports?)"))
        .isNotEmpty()
        .allMatch(name ->
            name.matches(
                ".*(Operations|ActionHandler|Backup|Recovery)|Admin|BackupTransferTable|OfflineRaftFiles"));
  }

  @Test
  void the_judge_and_the_reconciler_are_pure() {
    assertThat(waysToAct("io.quorate.core.status.*")).isEmpty();
    assertThat(waysToAct("io.quorate.consensus.catalog.(NodeListReconciler|CatalogTransitions).*"))
        .isEmpty();
    assertThat(waysToAct("io.quorate.consensus.coordination.ReconcilerDriver")).isNotEmpty();
  }

  @Test
  void the_decisions_of_the_model_registry_are_pure() {
    // An address is a plain value, although it lies in the package of the transport.
    assertThat(waysToAct("io.quorate.models.core.*"))
        .isNotEmpty()
        .allMatch(use -> use.contains("<io.quorate.core.transport.Address"));
    assertThat(uses("models.core", "models.(?!core|ReleaseOptions).*")).isEmpty();
    assertThat(waysToAct("io.quorate.models.ReleaseDriver")).anyMatch(use -> use.contains("slf4j"));
  }

  @Test
  void the_parts_of_the_control_plane_get_their_services_from_its_entry_points() {
    String lookUp = ".*\\.(Admin|Identity|PeerAuthorizer|OwnedComponents).of";

    assertThat(callers("(core.admin|consensus.(cluster|catalog))", lookUp))
        .containsOnly("Admin", "Cluster", "ClusterOptions");
  }

  @Test
  void only_the_host_and_its_dispatchers_hold_a_whole_raft_driver() {
    JavaClass driver = LIBRARIES.get("io.quorate.consensus.raft.node.RaftDriver");
    Stream<String> users =
        driver.getDirectDependenciesToSelf().stream()
            .map(dependency -> dependency.getOriginClass())
            .filter(user -> user.getPackageName().equals(driver.getPackageName()))
            .map(user -> topLevel(user).replaceAll(".*\\.", ""))
            .distinct();

    assertThat(users)
        .containsOnly(
            "ClientRequestDispatcher", "GroupRights", "LeaderZoneMonitor", "RaftGroupHost");
  }

  /**
   * Packages that are the network itself: the transports, their handshake, and the remote layer.
   */
  private static final String NETWORK =
      "io\\.quorate\\.core\\.(remote|flow|transport(\\..*)?|sim)\\.\\w+(\\$.*)?";

  private static final Ban RAW_SEND =
      Ban.of("io\\.quorate\\.core\\..*Endpoint", "send|request", "a raw send");
  private static final Ban ADMITTED_SEND =
      Ban.of("io\\.quorate\\.core\\.remote\\.Peer(Channel|Service)", ".*Admitted", "no budget");
  private static final Ban BUDGET =
      Ban.of("io\\.quorate\\.core\\.flow\\.(Link|Transfer)Budget.*", ".*", "a budget");

  /** Classes that send on a raw endpoint, and why. SWIM sends datagrams, and has no endpoint. */
  private static final Map<String, String> RAW_SENDERS =
      Map.of(
          "io.quorate.core.identity.IdentityHandshakeHandler",
              "the handshake of an application's transport",
          "io.quorate.core.identity.CheckedEndpoint", "holds messages until that handshake",
          "io.quorate.core.peers.PeerFinder", "gossips the addresses that the transport needs",
          "io.quorate.consensus.raft.node.Sender", "Raft's messages, within the leader's windows",
          "io.quorate.consensus.raft.node.ChainRouter", "relays Raft's messages within a zone",
          "io.quorate.consensus.raft.node.RequestForwarder",
              "forwards Raft's commands to the leader",
          "io.quorate.consensus.raft.node.NodeHeartbeatMonitor", "Raft's heartbeats",
          "io.quorate.consensus.raft.node.SlowLinkMonitor", "a notice beside Raft's heartbeats");

  /** Classes whose payloads have drawn on a budget before they are sent, and where. */
  private static final Map<String, String> ADMITTED_SENDERS =
      Map.of(
          "io.quorate.consensus.raft.client.MemberRouter", "the queues of its Raft client",
          "io.quorate.consensus.raft.client.ReadBundler", "the queue of reads of its client",
          "io.quorate.replication.calls.BulkTransferPipeline", "its window",
          "io.quorate.replication.eventual.WritePropagator", "a queue for each member",
          "io.quorate.replication.quorum.node.QuorumFrameBatcher",
              "the coordinator's queues, and hints",
          "io.quorate.replication.training.node.TrainingRequestSender",
              "range copies and segment windows",
          "io.quorate.consensus.raft.node.snapshot.SnapshotDownload", "its range copy",
          "io.quorate.replication.checkpoint.CheckpointPeers", "its range copies",
          "io.quorate.replication.parameters.node.SnapshotChannel", "its range copies",
          "io.quorate.models.RegistryMessenger", "the range copy of a download");

  /** The top-level classes above the network that make a call of {@code ban}. */
  private static Set<String> aboveNetwork(Iterable<JavaClass> classes, Ban ban) {
    Set<String> found = new TreeSet<>();
    for (JavaClass each : classes) {
      if (!each.getName().matches(NETWORK)
          && each.getAccessesFromSelf().stream().anyMatch(ban::matches)) {
        found.add(topLevel(each));
      }
    }
    return found;
  }

  @Test
  void components_reach_other_nodes_only_through_the_remote_layer() {
    assertThat(aboveNetwork(LIBRARIES_AND_MODELS, RAW_SEND))
        .containsExactlyInAnyOrderElementsOf(RAW_SENDERS.keySet());
    assertThat(aboveNetwork(LIBRARIES_AND_MODELS, ADMITTED_SEND))
        .containsExactlyInAnyOrderElementsOf(ADMITTED_SENDERS.keySet());
  }

  @Test
  void only_the_remote_layer_holds_budgets() {
    assertThat(aboveNetwork(LIBRARIES_AND_MODELS, BUDGET)).isEmpty();
  }

  @Test
  void each_way_around_the_remote_layer_is_found_where_it_is_planted() {
    for (Ban ban : List.of(RAW_SEND, ADMITTED_SEND, BUDGET)) {
      assertThat(aboveNetwork(classes(Bypassing.class), ban)).as(ban.why()).hasSize(1);
      assertThat(aboveNetwork(classes(Compliant.class), ban)).as(ban.why()).isEmpty();
    }
  }

  /** The command line is built after this module, so its sources stand in for its classes. */
  @Test
  void the_command_line_opens_no_service_and_holds_no_budget() throws IOException {
    assertThat(sourcesThatSend("../consensus/adapters/cli/src/main/java")).isEmpty();
    assertThat(sourcesThatSend("../consensus/src/main/java")).contains("RaftNodeResources.java");
  }

  private static List<String> sourcesThatSend(String folder) throws IOException {
    Pattern sends =
        Pattern.compile(
            "core\\.(transport\\.(Endpoint|Handler)|rights\\.ClientFacingHandler|flow|remote)\\b");
    List<String> found = new ArrayList<>();
    try (Stream<Path> files = Files.walk(Path.of(folder))) {
      for (Path file : files.filter(each -> each.toString().endsWith(".java")).toList()) {
        if (sends.matcher(Files.readString(file)).find()) {
          found.add(file.getFileName().toString());
        }
      }
    }
    return found;
  }

  @Test
  void only_the_transport_uses_netty() {
    Stream<String> users =
        LIBRARIES.stream()
            .filter(each ->
                each.getDirectDependenciesFromSelf().stream()
                    .anyMatch(use -> use.getTargetClass().getName().startsWith("io.netty.")))
            .map(JavaClass::getPackageName);

    assertThat(users).containsOnly("io.quorate.core.transport.tcp");
  }

  @Test
  void packages_depend_on_each_other_only_if_one_implements_the_other() {
    assertThat(Conventions.mutualPackages(LIBRARIES)).isEmpty();
  }

  /** Classes of API packages whose instances use the implementation. Do not add to this list. */
  private static final List<String> IMPLEMENTATION_USERS =
      List.of(
          // Released classes that wrap their implementation; they cannot become interfaces.
          "BrokerHost",
          "ConsistentStore",
          "MasterBuilder",
          "ParameterReader",
          "ParameterStore",
          "Raft",
          "RaftClient",
          "RaftNode",
          "RowKeys",
          "Rows",
          "SharedCounter",
          "SharedSemaphore",
          "TrainingMaster",
          "TrainingWorker",
          "WorkerBuilder",
          // Released types with methods that delegate to the implementation.
          "Applied",
          "GradientCodec",
          "Optimizer",
          "RaftStatus",
          "RateSchedule",
          // Package-private parts that need package-private members or extend a sealed type.
          "InMemoryNetwork",
          "BrokerMessageCodec",
          "PartitionerPlacement",
          "RowAdagrad",
          "RowAdam",
          "RowSgd",
          "RowGradientStages");

  @Test
  void only_static_factories_point_from_an_api_package_to_its_implementation() throws IOException {
    assertThat(Conventions.implementationUsers(LIBRARIES, Conventions.apiPackages()))
        .containsExactlyInAnyOrderElementsOf(IMPLEMENTATION_USERS);
  }

  /** Only scanned, never run. */
  static final class Bypassing {
    private Bypassing() {}

    static Object send(Endpoint endpoint, PeerChannel channel, Environment environment) {
      BiFunction<NodeId, byte[], Boolean> raw = endpoint::send;
      boolean sent = channel.sendAdmitted(environment.self(), new byte[0]);
      return List.of(raw, sent, LinkBudget.sending(environment));
    }
  }

  /** Only scanned, never run. */
  static final class Compliant {
    private Compliant() {}

    static NodeId self(Environment environment) {
      return environment.self();
    }
  }
}
