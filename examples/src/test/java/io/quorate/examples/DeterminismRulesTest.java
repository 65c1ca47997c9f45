package io.quorate.examples;

import static io.quorate.examples.LibraryClasses.LIBRARIES;
import static io.quorate.examples.LibraryClasses.LIBRARIES_AND_MODELS;
import static io.quorate.examples.LibraryClasses.classes;
import static io.quorate.examples.LibraryClasses.outside;
import static io.quorate.examples.LibraryClasses.topLevel;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import java.io.File;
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
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/**
 * Searches the compiled libraries for calls that would make a simulation unrepeatable. Clocks,
 * threads, randomness, files and sockets come from the environment, and no output depends on hash
 * order or the locale.
 */
class DeterminismRulesTest {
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
          Ban.of(
              "java\\.util\\.(.*\\.)?[A-Za-z]*(Stream|Collection|List|Set)",
              "parallel|parallelStream",
              "a thread"),
          Ban.of(
              "java\\.util\\.concurrent\\.CompletableFuture",
              "orTimeout|completeOnTimeout|delayedExecutor",
              "a clock"),
          Ban.of("java\\.lang\\.(Strict)?Math", "random", "chance"),
          Ban.of("java\\.util\\.concurrent\\.ThreadLocalRandom", ".*", "chance"),
          Ban.of("java\\.security\\.SecureRandom", ".*", "chance"),
          Ban.of("java\\.util\\.UUID", "randomUUID", "chance"),
          Ban.of(
              "java\\.util\\.random\\.RandomGenerator(Factory)?", "getDefault|of|create", "chance"),
          Ban.of("java\\.io\\.(File.*|RandomAccessFile)", ".*", "a file"),
          Ban.of("java\\.nio\\.file\\.(Files|FileSystems?)", ".*", "a file"),
          Ban.of("java\\.nio\\.channels\\.(.*Channel|Selector|FileLock)", ".*", "a file or socket"),
          Ban.of(
              "java\\.net\\.(.*Socket.*|Inet.*Address|URL|URLConnection|NetworkInterface)",
              ".*",
              "a socket"),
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

  /** Classes that may make the calls in {@link #WORLD}, each with its reason. */
  private static final Map<String, String> PERMITTED =
      Map.ofEntries(
          Map.entry("io.quorate.core.runtime.RealEnvironment", "joins the real parts"),
          Map.entry("io.quorate.core.runtime.ProcessKeeper", "keeps the process running"),
          Map.entry("io.quorate.core.runtime.SystemClock", "the clock"),
          Map.entry("io.quorate.core.runtime.BlockingExecutors", "names threads that may block"),
          Map.entry("io.quorate.core.runtime.CallbackThreads", "runs user code"),
          Map.entry("io.quorate.core.runtime.ElasticThreads", "threads that may block"),
          Map.entry("io.quorate.core.runtime.LoopWatchdog", "notices stuck event loops"),
          Map.entry(
              "io.quorate.core.future.UninterruptibleWait", "waits on whichever thread closes"),
          Map.entry("io.quorate.core.Blocking", "passes on an interrupt"),
          Map.entry("io.quorate.core.admin.ChunkPipe", "passes on an interrupt"),
          Map.entry("io.quorate.core.pubsub.bus.SubscriberRunner", "notices an interrupt"),
          Map.entry("io.quorate.core.pubsub.bus.BusShutdownLatch", "passes on an interrupt"),
          Map.entry("io.quorate.core.pubsub.bus.SubscriberInvoker", "tells who calls from within"),
          Map.entry("io.quorate.core.onnx.OnnxWeightFiles", "reads the user's model"),
          Map.entry("io.quorate.core.storage.DirectoryStorage", "real files"),
          Map.entry("io.quorate.core.storage.DirectoryFile", "a real file"),
          Map.entry(
              "io.quorate.core.storage.io.WriterYieldPolicy",
              "yields the processor, without a result"),
          Map.entry("io.quorate.core.storage.OpenFileMonitor", "checks the names of real files"),
          Map.entry("io.quorate.core.storage.StorageFailureMapper", "asks why a real file failed"),
          Map.entry("io.quorate.core.storage.DiskFullDetector", "asks a full device what it says"),
          Map.entry("io.quorate.core.storage.HeldLocks", "tells copies of its class apart"),
          Map.entry("io.quorate.core.callback.ApplicationLoaderLookup", "finds the class loader"),
          Map.entry("io.quorate.core.transport.tcp.NettyLoops", "threads of event loops"),
          Map.entry("io.quorate.core.transport.tcp.NettyLoop", "ends an interrupt with its task"),
          Map.entry(
              "io.quorate.core.transport.rpc.ServiceEndpoint", "ends an interrupt with its call"),
          Map.entry(
              "io.quorate.core.transport.tcp.TransportBackgroundExecutor",
              "resolves names, reloads files"),
          Map.entry(
              "io.quorate.core.sim.SimThreadGuard", "notices threads that do not belong here"),
          Map.entry(
              "io.quorate.core.transport.tcp.AsyncHostResolver",
              "resolves names, each on its own thread"),
          Map.entry(
              "io.quorate.core.transport.tcp.LocalAddressFinder", "tells this machine's addresses"),
          Map.entry("io.quorate.core.transport.tcp.BulkServer", "tells loopback from the rest"),
          Map.entry("io.quorate.core.transport.tcp.Link", "compares the places of a peer"),
          Map.entry(
              "io.quorate.core.transport.tcp.SocketAddressConverter", "names the places of a peer"),
          Map.entry("io.quorate.core.transport.tcp.WireChannel", "calls the user's wire"),
          Map.entry("io.quorate.core.transport.tcp.WireConnector", "threads of the user's wire"),
          Map.entry("io.quorate.core.transport.tcp.WireListener", "pauses the thread that accepts"),
          Map.entry("io.quorate.core.transport.tcp.TlsFiles", "reads keys and certificates"),
          Map.entry(
              "io.quorate.core.transport.tcp.TlsFileReloader", "notices renewed certificates"),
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
              "io.quorate.resilience.serving.SerialStepRunner",
              "notices executors that run in place"),
          Map.entry("io.quorate.resilience.serving.ModelFolder", "reads the user's models"),
          Map.entry("io.quorate.resilience.serving.ModelFormat", "finds the user's models"),
          Map.entry("io.quorate.resilience.SyncCall", "passes on an interrupt"));

  /** Classes that make collections of hash order and iterate, and why no order gets out. */
  private static final Map<String, String> ORDER_FREE =
      Map.ofEntries(
          Map.entry("io.quorate.core.runtime.CallbackThreads", "counts"),
          Map.entry("io.quorate.core.transport.tcp.BulkConnections", "closes all, on real sockets"),
          Map.entry("io.quorate.core.pubsub.bus.BusMeters", "adds numbers"),
          Map.entry("io.quorate.partitioning.Membership", "iterates linked maps only"),
          Map.entry(
              "io.quorate.replication.checkpoint.CheckpointFiles", "iterates sorted sets only"),
          Map.entry("io.quorate.resilience.SecondLevelWriter", "tries each of them in time"),
          Map.entry("io.quorate.resilience.serving.ModelTable", "iterates linked maps only"),
          Map.entry("io.quorate.resilience.cache.ValueStore", "removes all of them"),
          Map.entry("io.quorate.resilience.cache.CacheLoadTable", "makes all of them void"),
          Map.entry("io.quorate.resilience.balance.HealthChecker", "iterates linked maps only"),
          Map.entry(
              "io.quorate.replication.checkpoint.ReplicatedCheckpointStore",
              "copies into sorted maps before iterating"),
          Map.entry("io.quorate.replication.quorum.node.HintLog", "sorts nodes; keys are linked"),
          Map.entry("io.quorate.replication.local.store.Recovery", "looks for a missing file"),
          Map.entry("io.quorate.replication.training.node.RoundSums", "iterates linked maps only"),
          Map.entry("io.quorate.replication.training.node.StateShardCodec", "iterates sorted maps"),
          Map.entry("io.quorate.replication.replica.CellTable", "sorts before it returns"));

  @Test
  void libraries_reach_clocks_threads_chance_files_and_sockets_through_the_environment_alone() {
    assertThat(LIBRARIES).hasSizeGreaterThan(100);
    assertThat(outside(worldCalls(LIBRARIES), PERMITTED)).isEmpty();
  }

  @Test
  void the_decisions_of_the_model_registry_make_no_forbidden_call() {
    List<JavaClass> decisions =
        LIBRARIES_AND_MODELS.stream()
            .filter(each -> each.getName().startsWith("io.quorate.models.core."))
            .toList();

    assertThat(decisions).isNotEmpty();
    assertThat(worldCalls(decisions)).isEmpty();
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
  void libraries_let_no_hash_order_reach_an_output() {
    // The real network has no order that could be repeated; simulations have one of their own.
    List<String> found =
        hashIterations(LIBRARIES).stream()
            .filter(line -> !line.startsWith("io.quorate.core.transport."))
            .toList();

    assertThat(outside(found, ORDER_FREE)).isEmpty();
  }

  @Test
  void an_iteration_over_hash_order_is_found_where_it_is_planted_and_a_look_up_is_not() {
    assertThat(hashIterations(classes(HashIteration.class))).hasSize(1);
    assertThat(hashIterations(classes(SetIteration.class))).hasSize(1);
    assertThat(hashIterations(classes(LookUp.class))).isEmpty();
    assertThat(hashIterations(classes(LinkedIteration.class))).isEmpty();
  }

  @Test
  void libraries_write_the_same_text_in_every_locale() {
    assertThat(localized(LIBRARIES)).isEmpty();
  }

  @Test
  void text_that_follows_the_locale_is_found_where_it_is_planted() {
    assertThat(localized(classes(Localized.class))).hasSize(4);
  }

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
    return access
        .getTarget()
        .getFullName()
        .matches("java\\.util\\.(Random|SplittableRandom)\\.<init>\\(\\)");
  }

  private static boolean isAsyncWithoutExecutor(JavaAccess<?> access) {
    return access
            .getTargetOwner()
            .getName()
            .matches(
                "java\\.util\\.concurrent\\.Completa(bleFuture|ionStage|bleStage)|.*CompletionStage")
        && access.getTarget().getName().endsWith("Async")
        && !access.getTarget().getFullName().contains("java.util.concurrent.Executor");
  }

  /** Returns the calls that format text or change its case without a locale. */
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

  /** Does everything that is forbidden, and one thing that is not. Only scanned, never run. */
  static final class Culprit {
    private Culprit() {}

    static Object clocks() {
      return List.of(Instant.now(), System.nanoTime(), System.currentTimeMillis());
    }

    static Object threads(List<String> list) throws Exception {
      new Thread(() -> {}).start();
      TimeUnit.SECONDS.sleep(1);
      long count = list.stream().parallel().count();
      Collection<String> collection = list;
      return List.of(count, Executors.newCachedThreadPool(), collection.parallelStream().count());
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
      return List.of(Files.exists(path), FileChannel.open(path), new Socket(), new File("x"));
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
