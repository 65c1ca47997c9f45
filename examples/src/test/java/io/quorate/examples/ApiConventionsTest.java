package io.quorate.examples;

import static io.quorate.examples.LibraryClasses.LIBRARIES;
import static io.quorate.examples.LibraryClasses.classes;
import static io.quorate.examples.LibraryClasses.outside;
import static io.quorate.examples.LibraryClasses.topLevel;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaModifier;
import io.quorate.core.Environment;
import io.quorate.core.membership.MembershipEvent;
import io.quorate.core.membership.MembershipListener;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that the compiled libraries follow the conventions for public types, futures and
 * listeners.
 */
class ApiConventionsTest {
  /** Forms that differ from the conventions. Do not add to this list. */
  private static final List<String> UNCONVENTIONAL =
      List.of(
          // Released: another superclass would change which catch blocks of programs apply.
          "BrokenExampleException: extend a common exception",
          "MalformedException: extend a common exception",
          "TrainingException: extend a common exception",
          // Only for tests: they stand for a failed assertion and for failures of user code.
          "SimulationFailure: extend a common exception",
          // Callbacks of a component's one owner, not subscriptions.
          "SplitRouter.onWorse: listen",
          "WriteAheadLog.listen: listen",
          // Returns an index as well; ready() exists beside it.
          "StoreWatch.begun: ready");

  @Test
  void public_types_follow_the_conventions_of_the_guide() throws IOException {
    assertThat(Conventions.deviations(Conventions.exported(LIBRARIES)))
        .containsExactlyInAnyOrderElementsOf(UNCONVENTIONAL);
  }

  @Test
  void the_test_of_the_lifecycle_has_every_component() throws IOException {
    List<String> tested =
        LifecycleConventionTest.components().map(kind -> kind.type().getSimpleName()).toList();

    // These are ready when they have opened, or together with their bus or store.
    assertThat(Conventions.opened(Conventions.exported(LIBRARIES)))
        .filteredOn(name -> !tested.contains(name))
        .containsExactlyInAnyOrder("Broker", "FileBatches", "NodeList", "WriteAheadLog");
  }

  @Test
  void each_deviation_from_the_conventions_is_found_where_it_is_planted() {
    assertThat(Conventions.deviations(classes(Unconventional.class)))
        .map(line -> line.substring(line.indexOf(": ") + 2))
        .containsExactlyInAnyOrder("open", "ready", "ended", "close", "listen", "Duration");
    assertThat(Conventions.deviations(classes(Unrelated.class)))
        .containsExactly("Unrelated: answer hadNoEffect", "Unrelated: extend a common exception");
  }

  /** Classes that drop futures of which nothing can be learned, and why. */
  private static final Map<String, String> NOTHING_TO_SEE =
      Map.ofEntries(
          Map.entry(
              "io.quorate.core.admin.ClusterIdNegotiator", "members that miss the id ask for it"),
          Map.entry("io.quorate.core.peers.PeerFinder", "a meeting does not fail"),
          Map.entry("io.quorate.core.pubsub.bus.BrokerBus", "unregisters itself at its end"),
          Map.entry("io.quorate.core.pubsub.host.BrokerService", "answers, or time ends"),
          Map.entry("io.quorate.core.pubsub.host.LocalBroker", "unregisters itself at its end"),
          Map.entry("io.quorate.core.pubsub.host.SessionOutbox", "a lost settlement is made again"),
          Map.entry("io.quorate.consensus.raft.RaftNode", "the older form of one that tells"),
          Map.entry(
              "io.quorate.consensus.store.access.RemoteAccess", "a turn lapses if this is lost"),
          Map.entry(
              "io.quorate.consensus.store.access.StoreRequestHandler",
              "a turn lapses if this is lost"),
          Map.entry("io.quorate.consensus.topic.RaftBroker", "says goodbye; leases end as well"),
          Map.entry("io.quorate.consensus.topic.ReplicatedTopics", "cutting a log logs failures"),
          Map.entry(
              "io.quorate.replication.checkpoint.ReplicatedCheckpointStore", "ends in any case"),
          Map.entry("io.quorate.replication.eventual.MemberListExchange", "notes failures itself"),
          Map.entry("io.quorate.replication.local.store.SnapshotSchedule", "notes failures itself"),
          Map.entry(
              "io.quorate.replication.parameters.node.SlotLeaderDriver",
              "follows on what was handled"),
          Map.entry("io.quorate.replication.parameters.node.RowVersionReader", "no refresh fails"),
          Map.entry("io.quorate.replication.parameters.node.ParameterNode", "no refresh fails"),
          Map.entry("io.quorate.replication.parameters.node.RowClient", "no refresh fails"),
          Map.entry("io.quorate.replication.parameters.node.RowExport", "no refresh fails"),
          Map.entry("io.quorate.replication.parameters.node.RowImport", "no refresh fails"),
          Map.entry(
              "io.quorate.replication.quorum.node.GuardedPlacementRegister", "asks again in time"),
          Map.entry(
              "io.quorate.replication.quorum.node.HintSender", "a damaged hint reads as none"),
          Map.entry("io.quorate.replication.quorum.node.QuorumNode", "its calls end in any case"),
          Map.entry("io.quorate.replication.replica.Transfer", "hears of a peer again in time"),
          Map.entry(
              "io.quorate.replication.training.node.TrainingProgressReporter",
              "only its own timer ends it"),
          Map.entry("io.quorate.replication.training.node.WorkerLane", "looks again in time"),
          Map.entry("io.quorate.resilience.AsyncCall", "an attempt tells the call"),
          Map.entry("io.quorate.resilience.StaleCacheLoader", "goes on trying by itself"),
          Map.entry("io.quorate.resilience.StaleCache", "goes on trying by itself"),
          Map.entry("io.quorate.resilience.balance.LoadBalancer", "refreshes again in time"),
          Map.entry("io.quorate.resilience.serving.ModelTable", "closing a model logs failures"),
          Map.entry("io.quorate.resilience.serving.SplitRouter", "nobody waits for a copy"),
          Map.entry("io.quorate.resilience.balance.Roster", "only the last call ends it"));

  @Test
  void no_failure_of_a_future_goes_unseen() {
    assertThat(outside(DroppedFutures.in(LIBRARIES), NOTHING_TO_SEE)).isEmpty();
  }

  @Test
  void a_future_that_nobody_looks_at_is_found_where_it_is_planted() {
    assertThat(DroppedFutures.in(classes(Careless.class)))
        // Compilers number lambdas each in their own way.
        .map(line -> line.substring(line.indexOf(':')).replaceAll("\\$\\d+ ", " "))
        .containsExactlyInAnyOrder(
            ": call drops ApiConventionsTest$Careless.work",
            ": follow drops CompletableFuture.thenRun",
            ": lambda$each drops ApiConventionsTest$Careless.work");
  }

  /**
   * The classes that call listeners. They call users' listeners on executors for user code, never
   * on a loop. Listeners of a log and of a broker's sessions are this library's own, and belong to
   * loops.
   */
  private static final Set<String> LISTENERS_ARE_CALLED_BY =
      Set.of(
          "io.quorate.core.membership.Listening calls"
              + " io.quorate.core.membership.MembershipListener",
          "io.quorate.core.pubsub.bus.SubscriberRunner calls io.quorate.core.pubsub.Subscriber",
          "io.quorate.replication.training.node.TrainingProgressReporter calls"
              + " io.quorate.replication.training.TrainingListener",
          "io.quorate.core.wal.LoopNotifier calls io.quorate.core.wal.DurabilityListener",
          "io.quorate.core.pubsub.host.LocalBroker calls"
              + " io.quorate.core.pubsub.broker.protocol.BrokerConnection$Listener",
          "io.quorate.core.pubsub.host.RemoteSession calls"
              + " io.quorate.core.pubsub.broker.protocol.BrokerConnection$Listener",
          "io.quorate.consensus.topic.SessionFollower calls"
              + " io.quorate.core.pubsub.broker.protocol.BrokerConnection$Listener",
          "io.quorate.consensus.topic.Listeners calls"
              + " io.quorate.core.pubsub.broker.protocol.BrokerConnection$Listener");

  /** Lines {@code CALLER calls INTERFACE} for the interfaces of listeners and subscribers. */
  private static Set<String> callsOfListeners(Iterable<JavaClass> classes) {
    Set<String> found = new TreeSet<>();
    for (JavaClass each : classes) {
      for (JavaAccess<?> access : each.getMethodCallsFromSelf()) {
        String owner = access.getTargetOwner().getName();
        if (owner.matches("io\\.quorate\\.(core|consensus|replication)\\..*(Listener|Subscriber)")
            && access.getTargetOwner().isInterface()
            && access.getTargetOwner().getModifiers().contains(JavaModifier.PUBLIC)) {
          found.add(topLevel(each) + " calls " + owner);
        }
      }
    }
    return found;
  }

  @Test
  void listeners_of_users_are_called_where_they_harm_nobody_else() {
    assertThat(callsOfListeners(LIBRARIES)).isSubsetOf(LISTENERS_ARE_CALLED_BY);
    assertThat(callsOfListeners(classes(Careless.class))).hasSize(1);
  }

  /** Classes that hand work to executors other than loops, and Suspects for released brokers. */
  private static final List<String> EXECUTOR_USERS =
      List.of(
          "EntryApplier",
          "FileBatches",
          "LocalGroupConfig",
          "LocalWatch",
          "RowServerDriver",
          "RunFolder",
          "ShardSubscription",
          "SubscriberRunner",
          "PoisonMessageGate",
          "TopicMachine",
          "TransactionFunctionRunner",
          "WallTimeOffsetFile");

  @Test
  void drivers_leave_the_end_of_their_loop_to_a_scope() {
    String exempt =
        "io.quorate.(resilience|core.(callback|future|lifecycle|runtime|sim|transport|wal)).*";
    Stream<String> catching =
        LIBRARIES.stream()
            .filter(each -> !each.getName().matches(exempt))
            .filter(each ->
                each.getCodeUnits().stream()
                    .flatMap(code -> code.getTryCatchBlocks().stream())
                    .flatMap(block -> block.getCaughtThrowables().stream())
                    .anyMatch(type -> type.isEquivalentTo(RejectedExecutionException.class)))
            .map(each -> topLevel(each).replaceAll(".*\\.", ""));

    assertThat(catching.toList()).isNotEmpty().isSubsetOf(EXECUTOR_USERS);
  }

  /** Only scanned, never run. */
  static final class Careless {
    private Careless() {}

    static CompletableFuture<Integer> work() {
      return CompletableFuture.completedFuture(1);
    }

    static void call() {
      work();
    }

    static void follow() {
      work().thenRun(() -> {});
    }

    static void each(List<String> list) {
      list.forEach(each -> work());
    }

    static void watch() {
      work().whenComplete((value, failure) -> {});
    }

    static Object keep(MembershipListener listener, MembershipEvent event) {
      listener.onEvent(event);
      return work();
    }
  }

  /** Only scanned, never run. */
  interface Unconventional extends AutoCloseable {
    static Unconventional create(Environment environment) {
      throw new UnsupportedOperationException();
    }

    CompletableFuture<Void> started();

    CompletableFuture<Void> finished();

    void stop();

    void listen(MembershipListener listener);

    void send(long timeout, TimeUnit unit);

    @Override
    void close();
  }

  /** Only scanned, never run. */
  static final class Unrelated extends RuntimeException {
    boolean mayHaveTakenEffect() {
      return false;
    }
  }
}
