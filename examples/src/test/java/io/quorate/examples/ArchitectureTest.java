package io.quorate.examples;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.flow.LinkBudget;
import io.quorate.core.membership.MembershipEvent;
import io.quorate.core.membership.MembershipListener;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.transport.Endpoint;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.ObjectInputStream;
import java.net.Socket;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * The libraries reach the world through one door, and no hash order reaches an output: the compiled
 * main classes of all modules are searched for calls that would make a simulation lie.
 */
class ArchitectureTest {
  private static final JavaClasses LIBRARIES =
      new ClassFileImporter()
          .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
          .withImportOption(location -> !location.contains("/testkit/"))
          .importPackages(
              "io.quorate.core",
              "io.quorate.partitioning",
              "io.quorate.resilience",
              "io.quorate.consensus",
              "io.quorate.replication");

  private static final List<JavaClass> LIBRARIES_AND_MODELS =
      Stream.concat(
              LIBRARIES.stream(),
              new ClassFileImporter()
                      .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
                      .importPackages("io.quorate.models")
                      .stream())
          .toList();

  /**
   * A call that is forbidden.
   *
   * @param owner of the called method or constructor, fully qualified
   * @param member its name; a constructor's is {@code <init>}
   */
  private record Ban(Pattern owner, Pattern member, String why) {
    static Ban of(String owner, String member, String why) {
      return new Ban(Pattern.compile(owner), Pattern.compile(member), why);
    }

    boolean matches(JavaAccess<?> access) {
      return owner.matcher(access.getTargetOwner().getName()).matches()
          && member.matcher(access.getTarget().getName()).matches();
    }
  }

  private static final List<Ban> WORLD =
      List.of(
          Ban.of("java\\.lang\\.System", "nanoTime|currentTimeMillis", "a clock"),
          Ban.of("java\\.time\\.[A-Za-z]+", "now|system.*|tick.*", "a clock"),
          Ban.of("java\\.util\\.Date", "<init>", "a clock"),
          Ban.of("java\\.lang\\.(Thread|ThreadGroup|ProcessBuilder)", ".*", "a thread"),
          Ban.of(
              "java\\.util\\.(Timer|concurrent\\.(Executors|ForkJoin.*|.*ThreadPoolExecutor))",
              ".*",
              "a thread"),
          Ban.of("java\\.util\\.concurrent\\.TimeUnit", "sleep|timedJoin|timedWait", "a thread"),
          Ban.of("java\\.util\\.concurrent\\.locks\\.LockSupport", "park.*", "a thread"),
          Ban.of("java\\.lang\\.Object", "wait|notify|notifyAll", "a thread"),
          Ban.of("java\\.lang\\.ref\\.Cleaner", ".*", "a thread"),
          Ban.of("java\\.util\\.(.*\\.)?[A-Za-z]*(Stream|Collection|List|Set)",
              "parallel|parallelStream", "a thread"),
          Ban.of("java\\.util\\.concurrent\\.CompletableFuture",
              "orTimeout|completeOnTimeout|delayedExecutor", "a clock"),
          Ban.of("java\\.lang\\.(Strict)?Math", "random", "chance"),
          Ban.of("java\\.util\\.concurrent\\.ThreadLocalRandom", ".*", "chance"),
          Ban.of("java\\.security\\.SecureRandom", ".*", "chance"),
          Ban.of("java\\.util\\.UUID", "randomUUID", "chance"),
          Ban.of("java\\.util\\.random\\.RandomGenerator(Factory)?",
              "getDefault|of|create", "chance"),
          Ban.of("java\\.io\\.(File.*|RandomAccessFile)", ".*", "a file"),
          Ban.of("java\\.nio\\.file\\.(Files|FileSystems?)", ".*", "a file"),
          Ban.of("java\\.nio\\.channels\\.(.*Channel|Selector|FileLock)", ".*", "a file or socket"),
          Ban.of("java\\.net\\.(.*Socket.*|Inet.*Address|URL|URLConnection|NetworkInterface)",
              ".*", "a socket"),
          Ban.of("java\\.net\\.http\\..*", ".*", "a socket"),
          Ban.of("java\\.lang\\.System", "identityHashCode", "an order that differs between runs"),
          Ban.of("java\\.io\\.Object(In|Out)put.*", ".*", "Java serialization"));

  /** Collections whose order differs between processes, or comes from hash codes. */
  private static final List<Ban> HASH_ORDER =
      List.of(
          Ban.of(
              "java\\.util\\.(Hash|IdentityHash|WeakHash)(Map|Set|table)", "<init>", "hash order"),
          Ban.of("java\\.util\\.concurrent\\.ConcurrentHashMap", "<init>|newKeySet", "hash order"),
          Ban.of("java\\.util\\.(Map|Set)", "of|ofEntries|copyOf", "hash order"),
          Ban.of(
              "java\\.util\\.stream\\.Collectors",
              "toSet|toMap|groupingBy|toUnmodifiableSet|toUnmodifiableMap|toConcurrentMap"
                  + "|groupingByConcurrent|partitioningBy",
              "hash order"));

  /** Calls whose results come in the order of the collection. */
  private static final Ban ITERATION =
      Ban.of(
          "java\\.util\\.(concurrent\\.)?(Concurrent|Hash|IdentityHash|WeakHash)?(Hash)?(Map|Set)",
          "entrySet|keySet|values|iterator|spliterator|forEach|stream|toArray|elements|keys"
              + "|replaceAll|reduce.*|search.*",
          "hash order");

  private static List<String> worldCalls(Iterable<JavaClass> classes) {
    List<String> found = new ArrayList<>();
    for (JavaClass each : classes) {
      for (JavaAccess<?> access : each.getAccessesFromSelf()) {
        for (Ban ban : WORLD) {
          if (ban.matches(access)) {
            found.add(topLevel(each) + ": " + ban.why() + ": " + access.getDescription());
          }
        }
        if (isUnseededRandom(access)) {
          found.add(topLevel(each) + ": chance: " + access.getDescription());
        }
        if (isAsyncWithoutExecutor(access)) {
          found.add(topLevel(each) + ": a thread: " + access.getDescription());
        }
      }
    }
    return found;
  }

  /** Iterations in classes that make collections of hash order: they may be over those. */
  private static List<String> hashIterations(Iterable<JavaClass> classes) {
    Set<String> makers = new TreeSet<>();
    for (JavaClass each : classes) {
      for (JavaAccess<?> access : each.getAccessesFromSelf()) {
        if (HASH_ORDER.stream().anyMatch(ban -> ban.matches(access)) && !holdsAtMostOne(access)) {
          makers.add(topLevel(each));
        }
      }
    }
    List<String> found = new ArrayList<>();
    for (JavaClass each : classes) {
      if (makers.contains(topLevel(each))) {
        for (JavaAccess<?> access : each.getAccessesFromSelf()) {
          if (ITERATION.matches(access)) {
            found.add(topLevel(each) + ": " + access.getDescription());
          }
        }
      }
    }
    return found;
  }

  /** {@code Map.of()}, {@code Map.of(key, value)}, {@code Set.of()}, {@code Set.of(element)}. */
  private static boolean holdsAtMostOne(JavaAccess<?> access) {
    if (!access.getTarget().getName().equals("of")) {
      return false;
    }
    String call = access.getTarget().getFullName();
    String parameters = call.substring(call.indexOf('(') + 1, call.lastIndexOf(')'));
    int count = parameters.isBlank() ? 0 : parameters.split(",").length;
    return count <= (call.startsWith("java.util.Map.") ? 2 : 1) && !parameters.contains("[");
  }

  private static boolean isUnseededRandom(JavaAccess<?> access) {
    return access.getTarget().getFullName().matches(
        "java\\.util\\.(Random|SplittableRandom)\\.<init>\\(\\)");
  }

  private static boolean isAsyncWithoutExecutor(JavaAccess<?> access) {
    return access.getTargetOwner().getName().matches(
            "java\\.util\\.concurrent\\.Completa(bleFuture|ionStage|bleStage)|.*CompletionStage")
        && access.getTarget().getName().endsWith("Async")
        && !access.getTarget().getFullName().contains("java.util.concurrent.Executor");
  }

  private static String topLevel(JavaClass each) {
    return each.getName().replaceAll("\\$.*", "");
  }

  /** Text whose digits or letters follow the machine's language; of Formatter's own, no sign. */
  private static List<String> localized(Iterable<JavaClass> classes) {
    List<String> found = new ArrayList<>();
    for (JavaClass each : classes) {
      for (JavaAccess<?> access : each.getAccessesFromSelf()) {
        String call = access.getTarget().getFullName();
        boolean formats =
            call.matches(
                "java\\.(lang\\.String\\.(format|formatted|toLowerCase|toUpperCase)"
                    + "|util\\.Formatter\\.<init>|io\\.Print(Stream|Writer)\\.(printf|format)"
                    + "|text\\.(DecimalFormat|SimpleDateFormat|NumberFormat)\\..*)\\(.*");
        if (formats && !call.contains("java.util.Locale")) {
          found.add(topLevel(each) + ": " + access.getDescription());
        }
      }
    }
    return found;
  }

  /** Lines {@code CALLER calls INTERFACE} for interfaces that users implement to be told. */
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

  private static List<String> outside(List<String> found, Map<String, String> permitted) {
    return found.stream()
        .filter(line -> !permitted.containsKey(line.substring(0, line.indexOf(':'))))
        .toList();
  }

  /** Classes that are the door, and what each opens it for. */
  private static final Map<String, String> DOORS =
      Map.ofEntries(
          Map.entry("io.quorate.core.runtime.RealEnvironment", "joins the real parts"),
          Map.entry("io.quorate.core.runtime.ProcessKeeper", "keeps the process running"),
          Map.entry("io.quorate.core.runtime.SystemClock", "the clock"),
          Map.entry("io.quorate.core.runtime.BlockingExecutors", "names threads that may block"),
          Map.entry("io.quorate.core.runtime.CallbackThreads", "runs user code"),
          Map.entry("io.quorate.core.runtime.ElasticThreads", "threads that may block"),
          Map.entry("io.quorate.core.runtime.LoopWatchdog", "notices stuck event loops"),
          Map.entry("io.quorate.core.callback.UninterruptibleWait", "waits on whichever thread closes"),
          Map.entry("io.quorate.core.admin.ChunkPipe", "passes on an interrupt"),
          Map.entry("io.quorate.core.pubsub.bus.BusSubscription", "notices an interrupt"),
          Map.entry("io.quorate.core.pubsub.bus.BusShutdownLatch", "passes on an interrupt"),
          Map.entry("io.quorate.core.pubsub.bus.SubscriberInvoker", "tells who calls from within"),
          Map.entry("io.quorate.core.argument.OnnxWeightFiles", "reads the user's model"),
          Map.entry("io.quorate.core.storage.DirectoryStorage", "real files"),
          Map.entry("io.quorate.core.storage.DirectoryFile", "a real file"),
          Map.entry("io.quorate.core.storage.WriterYieldPolicy", "yields the processor, without a result"),
          Map.entry("io.quorate.core.storage.OpenFileMonitor", "checks the names of real files"),
          Map.entry("io.quorate.core.storage.StorageFailureMapper", "asks why a real file failed"),
          Map.entry("io.quorate.core.storage.DiskFullDetector", "asks a full device what it says"),
          Map.entry("io.quorate.core.storage.HeldLocks", "tells copies of its class apart"),
          Map.entry("io.quorate.core.callback.ApplicationLoaderLookup", "finds the class loader"),
          Map.entry("io.quorate.core.transport.tcp.NettyLoops", "threads of event loops"),
          Map.entry("io.quorate.core.transport.tcp.NettyLoop", "ends an interrupt with its task"),
          Map.entry(
              "io.quorate.core.transport.rpc.ServiceEndpoint", "ends an interrupt with its call"),
          Map.entry("io.quorate.core.transport.tcp.TransportBackgroundExecutor", "resolves names, reloads files"),
          Map.entry("io.quorate.core.sim.SimThreadGuard", "notices threads that do not belong here"),
          Map.entry(
              "io.quorate.core.transport.tcp.AsyncHostResolver", "resolves names, each on its own thread"),
          Map.entry("io.quorate.core.transport.tcp.LocalAddressFinder", "tells this machine's addresses"),
          Map.entry("io.quorate.core.transport.tcp.Link", "compares the places of a peer"),
          Map.entry("io.quorate.core.transport.tcp.SocketAddressConverter", "names the places of a peer"),
          Map.entry("io.quorate.core.transport.tcp.WireChannel", "calls the user's wire"),
          Map.entry("io.quorate.core.transport.tcp.WireConnector", "threads of the user's wire"),
          Map.entry("io.quorate.core.transport.tcp.WireListener", "pauses the thread that accepts"),
          Map.entry("io.quorate.core.transport.tcp.TlsFiles", "reads keys and certificates"),
          Map.entry("io.quorate.core.transport.tcp.TlsFileReloader", "notices renewed certificates"),
          Map.entry("io.quorate.core.runtime.RightsFile", "reads the file of rights"),
          Map.entry("io.quorate.core.identity.NodeLocation", "reads the host name"),
          Map.entry("io.quorate.core.transport.tcp.SocketConnector", "TCP"),
          Map.entry("io.quorate.core.transport.Security", "tells loopback from the rest"),
          Map.entry("io.quorate.core.transport.tcp.TlsContexts", "reads keys and certificates"),
          Map.entry("io.quorate.core.transport.tcp.UdpDatagrams", "UDP"),
          Map.entry("io.quorate.replication.data.PathFolder", "reads the user's training data"),
          Map.entry("io.quorate.replication.training.WeightFileReader", "reads the user's weights"),
          Map.entry("io.quorate.replication.calls.StoreAdmissionLimiter", "passes on an interrupt"),
          Map.entry("io.quorate.resilience.RealTime", "the real clock and timer"),
          Map.entry("io.quorate.resilience.balance.Subset", "detects targets without own equality"),
          Map.entry("io.quorate.resilience.balance.HostNameResolver", "looks up host names"),
          Map.entry(
              "io.quorate.resilience.balance.InterruptibleCall", "interrupts user code that hangs"),
          Map.entry("io.quorate.resilience.Interrupter", "interrupts a caller that waits"),
          Map.entry("io.quorate.resilience.judge.DiscardedResultCloser", "passes on an interrupt"),
          Map.entry(
              "io.quorate.resilience.serving.SerialStepRunner", "notices executors that run in place"),
          Map.entry("io.quorate.resilience.SyncCall", "passes on an interrupt"));

  /** Classes that make collections of hash order and iterate, and why no order gets out. */
  private static final Map<String, String> ORDER_FREE =
      Map.ofEntries(
          Map.entry("io.quorate.core.runtime.CallbackThreads", "counts"),
          Map.entry("io.quorate.core.pubsub.bus.BusMeters", "adds numbers"),
          Map.entry("io.quorate.partitioning.Membership", "iterates linked maps only"),
          Map.entry(
              "io.quorate.replication.checkpoint.CheckpointFiles", "iterates sorted sets only"),
          Map.entry("io.quorate.resilience.SecondLevelWriter", "tries each of them in time"),
          Map.entry("io.quorate.resilience.cache.ValueStore", "removes all of them"),
          Map.entry("io.quorate.resilience.cache.CacheLoadTable", "makes all of them void"),
          Map.entry("io.quorate.resilience.balance.HealthChecker", "iterates linked maps only"),
          Map.entry(
              "io.quorate.replication.checkpoint.ReplicatedCheckpointStore",
              "copies into sorted maps before iterating"),
          Map.entry("io.quorate.replication.quorum.node.HintLog", "sorts nodes; keys are linked"),
          Map.entry("io.quorate.replication.local.Recovery", "looks for a missing file"),
          Map.entry("io.quorate.replication.training.node.StateShardCodec", "iterates sorted maps"),
          Map.entry("io.quorate.replication.replica.CellTable", "sorts before it returns"));

  /** Classes that drop futures of which nothing can be learned, and why. */
  private static final Map<String, String> NOTHING_TO_SEE =
      Map.ofEntries(
          Map.entry("io.quorate.core.admin.ClusterIdNegotiator", "members that miss the id ask for it"),
          Map.entry("io.quorate.core.peers.PeerFinder", "a meeting does not fail"),
          Map.entry("io.quorate.core.pubsub.bus.BrokerBus", "unregisters itself at its end"),
          Map.entry("io.quorate.core.pubsub.host.BrokerService", "answers, or time ends"),
          Map.entry("io.quorate.core.pubsub.host.LocalBroker", "unregisters itself at its end"),
          Map.entry("io.quorate.core.pubsub.host.SessionOutbox", "a lost settlement is made again"),
          Map.entry("io.quorate.consensus.raft.RaftNode", "the older form of one that tells"),
          Map.entry(
              "io.quorate.consensus.store.access.RemoteAccess", "a turn lapses if this is lost"),
          Map.entry(
              "io.quorate.consensus.store.access.StoreRequestHandler", "a turn lapses if this is lost"),
          Map.entry("io.quorate.consensus.topic.RaftBroker", "says goodbye; leases end as well"),
          Map.entry("io.quorate.consensus.topic.ReplicatedTopics", "cutting a log logs failures"),
          Map.entry(
              "io.quorate.replication.checkpoint.ReplicatedCheckpointStore", "ends in any case"),
          Map.entry("io.quorate.replication.eventual.MemberListExchange", "notes failures itself"),
          Map.entry("io.quorate.replication.local.SnapshotSchedule", "notes failures itself"),
          Map.entry("io.quorate.replication.parameters.node.SlotLeaderDriver", "follows on what was handled"),
          Map.entry("io.quorate.replication.parameters.node.RowVersionReader", "no refresh fails"),
          Map.entry("io.quorate.replication.parameters.node.ParameterNode", "no refresh fails"),
          Map.entry("io.quorate.replication.parameters.node.RowClient", "no refresh fails"),
          Map.entry("io.quorate.replication.parameters.node.RowExport", "no refresh fails"),
          Map.entry("io.quorate.replication.parameters.node.RowImport", "no refresh fails"),
          Map.entry("io.quorate.replication.quorum.node.GuardedPlacementRegister", "asks again in time"),
          Map.entry("io.quorate.replication.quorum.node.HintSender", "a damaged hint reads as none"),
          Map.entry("io.quorate.replication.quorum.node.QuorumNode", "its calls end in any case"),
          Map.entry("io.quorate.replication.replica.Transfer", "hears of a peer again in time"),
          Map.entry("io.quorate.replication.training.node.TrainingProgressReporter", "only its own timer ends it"),
          Map.entry("io.quorate.replication.training.node.WorkerLane", "looks again in time"),
          Map.entry("io.quorate.resilience.AsyncCall", "an attempt tells the call"),
          Map.entry("io.quorate.resilience.StaleCacheLoader", "goes on trying by itself"),
          Map.entry("io.quorate.resilience.StaleCache", "goes on trying by itself"),
          Map.entry("io.quorate.resilience.balance.LoadBalancer", "refreshes again in time"),
          Map.entry("io.quorate.resilience.serving.ModelTable", "closing a model logs failures"),
          Map.entry("io.quorate.resilience.serving.SplitRouter", "nobody waits for a copy"),
          Map.entry("io.quorate.resilience.balance.Roster", "only the last call ends it"));

  /**
   * Who calls what users are told by: on executors for users' code, never on a loop. Listeners of a
   * log and of a broker's sessions are this library's own, and belong to loops.
   */
  private static final Set<String> LISTENERS_ARE_CALLED_BY =
      Set.of(
          "io.quorate.core.membership.Listening calls"
              + " io.quorate.core.membership.MembershipListener",
          "io.quorate.core.pubsub.bus.BusSubscription calls io.quorate.core.pubsub.Subscriber",
          "io.quorate.replication.training.node.TrainingProgressReporter calls"
              + " io.quorate.replication.training.TrainingListener",
          "io.quorate.core.wal.LoopNotifier calls io.quorate.core.wal.DurabilityListener",
          "io.quorate.core.pubsub.host.LocalBroker calls io.quorate.core.pubsub.Broker$Listener",
          "io.quorate.core.pubsub.host.RemoteSession calls io.quorate.core.pubsub.Broker$Listener",
          "io.quorate.consensus.topic.SessionFollower calls io.quorate.core.pubsub.Broker$Listener",
          "io.quorate.consensus.topic.Listeners calls io.quorate.core.pubsub.Broker$Listener");

  @Test
  void libraries_reach_clocks_threads_chance_files_and_sockets_through_the_environment_alone() {
    assertThat(LIBRARIES).hasSizeGreaterThan(100);
    assertThat(outside(worldCalls(LIBRARIES), DOORS)).isEmpty();
  }

  /** Packages in which a protocol is decided, as a pure state machine. */
  private static final List<String> DECIDING =
      List.of(
          "io\\.quorate\\.consensus\\.raft\\.core\\..*",
          "io\\.quorate\\.replication\\.quorum\\.core\\..*",
          "io\\.quorate\\.replication\\.training\\.(core|codec|optimizer)\\..*",
          "io\\.quorate\\.replication\\.parameters\\.core\\..*",
          "io\\.quorate\\.core\\.pubsub\\.(broker\\..*|BrokerCore)");

  /** Classes that perform actions, and those that give access to the outside world. */
  private static final String ACTING =
      "io\\.quorate\\.consensus\\.raft\\.(node|client|storage|apply)\\..*"
          + "|io\\.quorate\\.replication\\.([a-z]+\\.(node|rows)|calls|local|replica|scan)"
          + "\\.(?!(Cell|Key|KeyScanPage|SyncQuorumRule|Topology)\\b).*"
          + "|io\\.quorate\\.core\\.pubsub\\.(bus\\..*|host\\..*|Broker|BrokerHost|MessageBus)"
          + "|io\\.quorate\\.core\\.(transport|storage|wal|callback|sim)\\..*"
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

  /** The simple names of the classes in {@code packages} that call a method of this pattern. */
  private static List<String> callers(String packages, String method) {
    return LIBRARIES.stream()
        .filter(each -> each.getPackageName().matches("io.quorate." + packages))
        .filter(
            each ->
                each.getAccessesFromSelf().stream()
                    .anyMatch(call -> call.getTarget().getFullName().matches(method + "\\(.*")))
        .map(each -> topLevel(each).replaceAll(".*\\.", ""))
        .distinct()
        .toList();
  }

  @Test
  void only_the_codec_reads_a_status_by_the_names_of_its_fields() {
    assertThat(callers(".*", ".*status.ReportFields.\\w+")).containsOnly("StatusReportCodec", "ReportFields");
    assertThat(callers(".*", ".*status.(ReportedComponent|NodeStatus).fields")).containsOnly("StatusReportCodec");
    // The handlers of actions read their arguments.
    assertThat(callers(".*", ".*admin.Report.(has|texts?|number|flag|reports?)"))
        .isNotEmpty()
        .allMatch(
            name ->
                name.matches(".*(Operations|ActionHandler|Backup|Recovery)|Admin|BackupTransferTable|OfflineRaftFiles"));
  }

  @Test
  void the_judge_and_the_reconciler_are_pure() {
    assertThat(waysToAct("io.quorate.core.status.*")).isEmpty();
    assertThat(waysToAct("io.quorate.consensus.catalog.(NodeListReconciler|CatalogTransitions).*")).isEmpty();
    assertThat(waysToAct("io.quorate.consensus.coordination.ReconcilerDriver")).isNotEmpty();
  }

  @Test
  void the_decisions_of_the_model_registry_are_pure() {
    // An address is a plain value, although it lies in the package of the transport.
    assertThat(waysToAct("io.quorate.models.core.*"))
        .isNotEmpty()
        .allMatch(use -> use.contains("<io.quorate.core.transport.Address"));
    assertThat(uses("models.core", "models.(?!core|ReleaseOptions).*")).isEmpty();
    assertThat(worldCalls(new ClassFileImporter()
            .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
            .importPackages("io.quorate.models.core")))
        .isEmpty();
    assertThat(waysToAct("io.quorate.models.ReleaseDriver")).anyMatch(use -> use.contains("slf4j"));
  }

  @Test
  void the_parts_of_the_control_plane_get_their_services_from_its_entry_points() {
    String lookUp = ".*\\.(Admin|Identity|PeerAuthorizer|OwnedComponents).of";

    assertThat(callers("(core.admin|consensus.(cluster|catalog))", lookUp))
        .containsOnly("Admin", "Cluster", "ClusterOptions");
  }

  @Test
  void a_cycle_is_found_where_it_is_planted() {
    Map<String, Set<String>> uses =
        Map.of("a", Set.of("b"), "b", Set.of("c"), "c", Set.of("a", "d"), "d", Set.of());

    assertThat(Cycles.largest(uses)).containsExactly("a", "b", "c");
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

    assertThat(users).containsOnly("ClientRequestDispatcher", "GroupRights", "LeaderZoneMonitor", "RaftGroupHost");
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
          "io.quorate.core.identity.IdentityHandshakeHandler", "the handshake of an application's transport",
          "io.quorate.core.identity.CheckedEndpoint", "holds messages until that handshake",
          "io.quorate.core.peers.PeerFinder", "gossips the addresses that the transport needs",
          "io.quorate.consensus.raft.node.Sender", "Raft's messages, within the leader's windows",
          "io.quorate.consensus.raft.node.ChainRouter", "relays Raft's messages within a zone",
          "io.quorate.consensus.raft.node.RequestForwarder", "forwards Raft's commands to the leader",
          "io.quorate.consensus.raft.node.NodeHeartbeatMonitor", "Raft's heartbeats",
          "io.quorate.consensus.raft.node.SlowLinkMonitor", "a notice beside Raft's heartbeats");

  /** Classes whose payloads have drawn on a budget before they are sent, and where. */
  private static final Map<String, String> ADMITTED_SENDERS =
      Map.of(
          "io.quorate.consensus.raft.client.MemberRouter", "the queues of its Raft client",
          "io.quorate.consensus.raft.client.ReadBundler", "the queue of reads of its client",
          "io.quorate.replication.calls.BulkTransferPipeline", "its window",
          "io.quorate.replication.eventual.WritePropagator", "a queue for each member",
          "io.quorate.replication.quorum.node.QuorumFrameBatcher", "the coordinator's queues, and hints",
          "io.quorate.replication.training.node.TrainingRequestSender", "range copies and segment windows",
          "io.quorate.consensus.raft.node.SnapshotDownload", "its range copy",
          "io.quorate.replication.checkpoint.CheckpointPeers", "its range copies",
          "io.quorate.replication.parameters.node.CutHandoff", "its range copy",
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
      assertThat(aboveNetwork(classes(Careless.class), ban)).as(ban.why()).isEmpty();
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
            .filter(
                each ->
                    each.getDirectDependenciesFromSelf().stream()
                        .anyMatch(use -> use.getTargetClass().getName().startsWith("io.netty.")))
            .map(JavaClass::getPackageName);

    assertThat(users).containsOnly("io.quorate.core.transport.tcp");
  }

  /** Classes that hand work to executors other than loops, and Suspects for released brokers. */
  private static final List<String> EXECUTOR_USERS =
      List.of(
          "EntryApplier",
          "BusSubscription",
          "FileBatches",
          "LocalGroupConfig",
          "LocalWatch",
          "RowServerDriver",
          "RunFolder",
          "ShardSubscription",
          "PoisonMessageGate",
          "TopicMachine",
          "TransactionFunctionRunner",
          "WallTimeOffsetFile");

  @Test
  void drivers_leave_the_end_of_their_loop_to_a_scope() {
    String exempt = "io.quorate.(resilience|core.(callback|runtime|sim|transport|wal)).*";
    Stream<String> catching =
        LIBRARIES.stream()
            .filter(each -> !each.getName().matches(exempt))
            .filter(
                each ->
                    each.getCodeUnits().stream()
                        .flatMap(code -> code.getTryCatchBlocks().stream())
                        .flatMap(block -> block.getCaughtThrowables().stream())
                        .anyMatch(type -> type.isEquivalentTo(RejectedExecutionException.class)))
            .map(each -> topLevel(each).replaceAll(".*\\.", ""));

    assertThat(catching.toList()).isNotEmpty().isSubsetOf(EXECUTOR_USERS);
  }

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
            ": call drops ArchitectureTest$Careless.work",
            ": follow drops CompletableFuture.thenRun",
            ": lambda$each drops ArchitectureTest$Careless.work");
  }

  @Test
  void listeners_of_users_are_called_where_they_harm_nobody_else() {
    assertThat(callsOfListeners(LIBRARIES)).isSubsetOf(LISTENERS_ARE_CALLED_BY);
    assertThat(callsOfListeners(classes(Careless.class))).hasSize(1);
  }

  /** Forms that differ from the conventions. Do not add to this list. */
  private static final List<String> UNCONVENTIONAL =
      List.of(
          // Released: another superclass would change which catch blocks of programs apply.
          "BadResultException: extend a common exception",
          "BrokenExampleException: extend a common exception",
          "MalformedException: extend a common exception",
          "TimedOutException: extend a common exception",
          "TrainingException: extend a common exception",
          // Only for tests: they stand for a failed assertion and for failures of user code.
          "Planned: extend a common exception",
          "PlannedError: extend a common exception",
          "SimulationFailure: extend a common exception",
          // Callbacks of a component's one owner, not subscriptions.
          "Broker.listen: listen",
          "LocalStore.onFailure: listen",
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

  @Test
  void packages_depend_on_each_other_only_if_one_implements_the_other() {
    assertThat(Conventions.mutualPackages(LIBRARIES)).isEmpty();
  }

  /** Classes of API packages whose instances use the implementation. Do not add to this list. */
  private static final List<String> IMPLEMENTATION_USERS =
      List.of(
          // Released classes that wrap their implementation; they cannot become interfaces.
          "BrokerCore",
          "BrokerHost",
          "BrokerSnapshot",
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
          "InMemoryDatagrams",
          "InMemoryLink",
          "InMemoryTransport",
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

  @Test
  void libraries_write_the_same_text_in_every_locale() {
    assertThat(localized(LIBRARIES)).isEmpty();
  }

  @Test
  void text_that_follows_the_locale_is_found_where_it_is_planted() {
    assertThat(localized(classes(Localized.class))).hasSize(4);
  }

  @Test
  void libraries_let_no_hash_order_reach_an_output() {
    // The real network has no order that could be repeated; simulations have one of their own.
    List<String> found =
        hashIterations(LIBRARIES).stream()
            .filter(line -> !line.startsWith("io.quorate.core.transport."))
            .toList();

    assertThat(outside(found, ORDER_FREE)).isEmpty();
  }

  @Test
  void each_forbidden_call_is_found_where_it_is_planted() {
    String found = String.join("\n", worldCalls(classes(Culprit.class)));

    assertThat(found)
        .contains("Instant.now()", "System.nanoTime()", "System.currentTimeMillis()")
        .contains("Thread.<init>", "Executors.newCachedThreadPool()", "TimeUnit.sleep")
        .contains("Collection.parallelStream()", "Stream.parallel()")
        .contains("Math.random()", "ThreadLocalRandom.current()", "SecureRandom.<init>")
        .contains("UUID.randomUUID()", "Random.<init>()", "SplittableRandom.<init>()")
        .contains("Files.exists", "FileChannel.open", "Socket.<init>", "File.<init>")
        .contains("CompletableFuture.supplyAsync", "CompletableFuture.thenRunAsync")
        .contains("CompletableFuture.orTimeout")
        .contains("System.identityHashCode", "ObjectInputStream.<init>")
        .doesNotContain("runAsync");
  }

  @Test
  void an_iteration_over_hash_order_is_found_where_it_is_planted_and_a_look_up_is_not() {
    assertThat(hashIterations(classes(HashIteration.class))).hasSize(1);
    assertThat(hashIterations(classes(SetIteration.class))).hasSize(1);
    assertThat(hashIterations(classes(LookUp.class))).isEmpty();
    assertThat(hashIterations(classes(LinkedIteration.class))).isEmpty();
  }

  private static List<JavaClass> classes(Class<?> planted) {
    return List.copyOf(new ClassFileImporter().importClasses(planted));
  }

  /** Does everything that is forbidden, and one thing that is not. Only scanned, never run. */
  static final class Culprit {
    private Culprit() {}

    static Object clocks() {
      return List.of(Instant.now(), System.nanoTime(), System.currentTimeMillis());
    }

    static Object threads(List<String> list) throws Exception {
      new Thread(() -> {}).start();
      TimeUnit.SECONDS.sleep(1);
      list.stream().parallel().count();
      Collection<String> collection = list;
      return List.of(Executors.newCachedThreadPool(), collection.parallelStream().count());
    }

    static Object chance() {
      return List.of(
          Math.random(),
          ThreadLocalRandom.current().nextInt(),
          new SecureRandom(),
          UUID.randomUUID(),
          new Random(),
          new SplittableRandom());
    }

    static Object files(Path path) throws Exception {
      return List.of(
          Files.exists(path), FileChannel.open(path), new Socket(), new File("x"));
    }

    static Object futures(Executor executor) {
      CompletableFuture.runAsync(() -> {}, executor);
      CompletableFuture.supplyAsync(() -> 1).thenRunAsync(() -> {});
      return new CompletableFuture<String>().orTimeout(1, TimeUnit.SECONDS);
    }

    static Object others(Object object, InputStream in) throws Exception {
      return List.of(System.identityHashCode(object), new ObjectInputStream(in));
    }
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

  /** Only scanned, never run. */
  static final class Localized {
    private Localized() {}

    static List<String> run(int number) {
      System.out.printf("%d", number);
      return List.of(
          String.format("%d", number),
          "%d".formatted(number),
          "TITLE".toLowerCase(),
          String.format(Locale.ROOT, "%d", number),
          "TITLE".toLowerCase(Locale.ROOT));
    }
  }

  /** Only scanned, never run. */
  static final class HashIteration {
    private HashIteration() {}

    static void run(Runnable runnable) {
      Map<String, Integer> map = new HashMap<>();
      map.forEach((key, value) -> runnable.run());
    }
  }

  /** Only scanned, never run. */
  static final class SetIteration {
    private SetIteration() {}

    static String run() {
      StringBuilder out = new StringBuilder();
      for (String each : Set.of("a", "b")) {
        out.append(each);
      }
      return out.toString();
    }
  }

  /** Only scanned, never run. */
  static final class LookUp {
    private LookUp() {}

    static Integer run() {
      Map<String, Integer> map = new HashMap<>();
      map.put("a", 1);
      return map.get("a");
    }
  }

  /** Only scanned, never run. */
  static final class LinkedIteration {
    private LinkedIteration() {}

    static void run(Runnable runnable) {
      new LinkedHashMap<String, Integer>().forEach((key, value) -> runnable.run());
      Set.of("a").forEach(each -> runnable.run());
    }
  }
}
