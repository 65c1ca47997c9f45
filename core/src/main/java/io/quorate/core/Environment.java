package io.quorate.core;

import io.quorate.core.launch.Launcher;
import io.quorate.core.launch.Network;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.Datagrams;
import io.quorate.core.transport.InMemoryNetwork;
import io.quorate.core.transport.Transport;
import io.quorate.core.transport.rpc.NetworkNode;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * The resources of one node: time, threads, network, files, randomness and metrics.
 *
 * <p>Every factory of this library takes it first. With {@code Environment.real(...)} a component
 * runs on real threads, sockets and files; with the simulator's it runs, unchanged, on virtual time
 * from one seed. Code that reaches the world in no other way can be tested under every fault that
 * the simulator knows.
 *
 * <p>Safe for use by many threads. Closing it stops what it gave out: loops refuse tasks, sockets
 * and files are closed; it may be closed twice.
 */
public interface Environment extends AutoCloseable {
  /**
   * Starts a node on this machine's clocks, threads, sockets and files. It listens at once.
   *
   * @throws IllegalArgumentException if the listen address is not loopback and neither TLS nor
   *     {@code insecure()} is configured, or the TLS files cannot be used
   * @throws IllegalStateException if the listen address is in use
   */
  static Environment real(EnvironmentOptions options) {
    return start(options, node -> Network.sockets(node, options.transport()));
  }

  /**
   * Several nodes in this process, which find each other on loopback: for first programs and tests.
   * Elsewhere each process has one, by {@link #real}.
   *
   * @param directory has the files of each node, in a directory of its name; nodes of another one
   *     are another cluster
   * @param names of the nodes
   * @return the nodes, each to be closed
   */
  static List<Environment> local(Path directory, String... names) {
    return Launcher.find().startLocal(Environment.class, directory, List.of(names));
  }

  /**
   * As {@link #real}, except that messages and datagrams go through {@code network} within this
   * JVM, without sockets. Threads, clocks and files are real.
   *
   * @throws IllegalStateException if the listen address is in use
   */
  static Environment inMemory(EnvironmentOptions options, InMemoryNetwork network) {
    return start(options, node -> Network.inMemory(node, options.transport(), network));
  }

  /**
   * As {@link #inMemory(EnvironmentOptions, InMemoryNetwork)}, with {@code storage} in place of a
   * data directory. With {@link Storage#inMemory}, the node needs neither ports nor files. The node
   * closes the storage.
   *
   * @since 0.2.0
   */
  static Environment inMemory(
      EnvironmentOptions options, InMemoryNetwork network, Storage storage) {
    if (options.dataDirectory().isPresent()) {
      throw new IllegalArgumentException(
          "options must have no data directory, had " + options.dataDirectory().get());
    }
    return start(
        options,
        node -> Network.inMemory(node, options.transport(), network),
        Optional.of(Objects.requireNonNull(storage, "storage")));
  }

  private static Environment start(
      EnvironmentOptions options, Function<NetworkNode, Network> join) {
    return start(options, join, options.dataDirectory().map(Storage::directory));
  }

  private static Environment start(
      EnvironmentOptions options, Function<NetworkNode, Network> join, Optional<Storage> storage) {
    return Launcher.find().start(Environment.class, options, join, storage);
  }

  /** The node this environment belongs to. */
  NodeId self();

  /**
   * The {@linkplain EnvironmentOptions#withZone zone} of this node; empty if none was stated.
   */
  default Optional<String> zone() {
    return Optional.empty();
  }

  Clock clock();

  /**
   * The event loop of the component called {@code name}: the same for the same name. Several names
   * may share one thread, so tasks must not wait for each other.
   */
  EventLoop eventLoop(String name);

  /**
   * An executor for work that blocks (files), called {@code name}: the same for the same name. Runs
   * one task at a time, in order, never on an event loop. Executors share threads, whose number
   * depends on the tasks that block; one that blocks delays no other executor.
   */
  Executor blockingExecutor(String name);

  /**
   * Runs users' code: listeners, and callbacks of futures. Tasks begin in the order given, each after
   * the one before, unless one blocks: then the others go on without it after about a millisecond. A
   * task that throws is logged and affects no other.
   *
   * <p>Any number of tasks may block. Once 1,024 do, further tasks run on virtual threads.
   *
   * <p>If a callback throws, or returns null in place of a required value, only its own call fails.
   * The metric {@code callbacks_blocked} counts the callbacks that have blocked for 10 s, and the
   * log has their first stacks.
   */
  default Executor callbackExecutor() {
    return blockingExecutor("callbacks");
  }

  /**
   * Runs users' code that must not wait for other callbacks: it tells of lost locks and of
   * elections. Otherwise like {@link #callbackExecutor}, in an order of its own.
   */
  default Executor urgentCallbackExecutor() {
    return callbackExecutor();
  }

  /**
   * Returns whether the calling thread is one of this environment's event loops. A loop must never
   * block, since the awaited result may need the same thread.
   */
  default boolean inEventLoop() {
    return false;
  }

  /** Messages to and from other nodes. */
  Transport transport();

  /** Small messages that may be lost, duplicated or reordered: what gossip is made of. */
  Datagrams datagrams();

  /**
   * The files of this node, below its data directory.
   *
   * <p>Only one node can open a directory. If the directory is deleted, moved or replaced, the node
   * stops acknowledging writes within 10 ms. {@code StorageException.problem()} names the cause of
   * a failure.
   */
  Storage storage();

  /**
   * A new stream of random numbers for {@code use}. In the simulator it depends on the seed, the node, how
   * often the node was started, and {@code use} alone; in production it is seeded from the system.
   * Not safe for use by several threads.
   *
   * <p>Keep the generator: in a simulation, each call restarts the same sequence.
   */
  RandomGenerator random(String use);

  Metrics metrics();

  Faults faults();

  /**
   * The one {@code T} that belongs to this environment, made by {@code maker} at the first call: for
   * components of which a node has one. It stays for as long as the environment; what may be closed
   * and opened again is better kept inside of it.
   */
  default <T> T shared(Class<T> type, Supplier<? extends T> maker) {
    return maker.get();
  }

  /**
   * Has {@code ending} called when this environment is {@linkplain #close closed}, while its loops,
   * connections and files still work: for components that have something to hand over, or futures
   * to complete. Called at once if the environment has closed already.
   *
   * @param ending begins the end, without waiting for it, and returns what completes with it
   * @return to be closed by a component that ends before its environment
   */
  default Registration onClose(Supplier<? extends CompletionStage<?>> ending) {
    return () -> {};
  }

  /**
   * Completes when this environment has closed: normally by {@link #close}, and with the reason if
   * the node had to end by itself, since the heap was full for good. A program that is nothing but
   * this node ends then, too. The future is the caller's own.
   */
  default CompletableFuture<Void> ended() {
    return new CompletableFuture<>();
  }

  /**
   * Ends the components that belong to this environment, the newest first, for up to two seconds
   * together, or twelve times as long as the renewal of a lock takes if that is longer. Then
   * stops all that it gave out. Called on one of its event loops, it returns at once
   * if components take time to end, and does the rest on a thread of its own. A call on another
   * thread in the meantime waits until the components and the network have closed.
   *
   * <p>With a {@code Cluster}, the application's {@linkplain #onClose hooks}, jobs and deliveries
   * finish first, and have up to 30 seconds together.
   */
  @Override
  void close();
}
