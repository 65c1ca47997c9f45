package io.quorate.examples.node;

import static io.quorate.core.Blocking.await;

import io.quorate.core.NodeId;
import io.quorate.core.storage.StorageException;
import io.quorate.core.transport.Address;
import io.quorate.examples.cli.JarVersionProvider;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedDeque;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;

/** Runs one node until it is told to stop. */
@Command(
    name = "node",
    description = "One node of a cluster, with three stores over HTTP.",
    footer = {
      "",
      "A new cluster begins once all members of --cluster run. The command line",
      "'quorate' adds and removes nodes, makes backups, and recovers a lost majority."
    },
    mixinStandardHelpOptions = true,
    versionProvider = JarVersionProvider.class)
public final class NodeProgram implements Callable<Integer> {
  private static final int FAILED = 3;
  private static final long STOP_MILLIS = 9_000;

  @CommandLine.Spec private CommandLine.Model.CommandSpec spec;

  @Option(names = "--id", required = true, description = "This node's id.")
  private String id;

  @Option(
      names = "--listen",
      required = true,
      description = "HOST:PORT for connections from other nodes.")
  private String listen;

  @Option(names = "--http", required = true, description = "HOST:PORT of the HTTP API.")
  private String http;

  @Option(names = "--dir", required = true, description = "Data directory; created if missing.")
  private Path directory;

  @Option(
      names = "--cluster",
      required = true,
      description = {
        "The initial members, with the addresses that this node connects to:"
            + " n1=HOST:PORT,n2=HOST:PORT,... Keep the ids when members change.",
        "With --peers the ids alone are enough."
      })
  private String cluster;

  @Option(
      names = "--peers",
      description = {
        "HOST:PORT,...: the --listen addresses of some nodes; may include this node.",
        "A DNS name that resolves to all nodes, such as a headless service, works too.",
        "With this option, the node also follows members that move to other addresses."
      })
  private String peers;

  @Option(
      names = "--join",
      description = "If --cluster does not list this node, wait until 'quorate add' adds it.")
  private boolean join;

  @Option(
      names = "--legacy-layout",
      description = "For a node that got an empty directory in a cluster begun by 0.4.0 or earlier.")
  private boolean legacyLayout;

  @Option(
      names = "--tls",
      description = {
        "A directory with tls.crt, tls.key and ca.crt. Without it, traffic is not encrypted.",
        "The certificate must have the node's id as a DNS name."
      })
  private Path tls;

  @Option(
      names = "--names",
      split = ",",
      description = {
        "NAME,...: additional host names that local clients may use, such as that of a proxy.",
        "Other names are refused to prevent DNS rebinding."
      })
  private Set<String> names = Set.of();

  @Option(
      names = "--timeout",
      paramLabel = "SECONDS",
      defaultValue = "3",
      description = "Time-out of an operation; after it, the result is unknown.")
  private long timeout;

  @Override
  public Integer call() {
    PrintWriter out = spec.commandLine().getOut();
    NodeOptions options = options();
    Deque<Runnable> closers = new ConcurrentLinkedDeque<>();
    Thread stop = new Thread(() -> stop(closers), "stop");
    Runtime.getRuntime().addShutdownHook(stop);
    Node node;
    try {
      prepare(directory);
      HttpListener listener = new HttpListener(options.http(), options.names());
      closers.add(listener::close);
      node = Node.start(options);
      closers.add(node::close);
      listener.serve(node.api(options));
      println(out, "ready id=" + options.id() + " http=" + listener.address());
    } catch (IOException | RuntimeException e) {
      Runtime.getRuntime().removeShutdownHook(stop);
      closers.forEach(Runnable::run);
      if (!(e instanceof StorageException)) {
        throw new ParameterException(spec.commandLine(), oneLine(e), e);
      }
      println(spec.commandLine().getErr(), oneLine(e));
      return FAILED;
    }
    try {
      await(node.ended());
    } catch (RuntimeException e) {
      println(spec.commandLine().getErr(), oneLine(e));
      // An exit would run the hook, which reports an orderly stop.
      Runtime.getRuntime().halt(FAILED);
    }
    return 0;
  }

  NodeOptions options() {
    try {
      return new NodeOptions(
          NodeId.of(id),
          Address.parse(listen),
          Address.parse(http),
          directory,
          NodeOptions.parseCluster(cluster),
          peers == null ? List.of() : NodeOptions.parseAddresses(peers),
          join,
          Optional.ofNullable(tls),
          Duration.ofSeconds(timeout),
          names,
          legacyLayout || LegacyLayout.isIn(directory));
    } catch (IllegalArgumentException e) {
      throw new ParameterException(spec.commandLine(), e.getMessage(), e);
    }
  }

  private static void prepare(Path directory) throws IOException {
    if (Files.exists(directory) && !Files.isDirectory(directory)) {
      throw new IOException("--dir is not a directory: " + directory);
    }
    try {
      Files.createDirectories(directory);
    } catch (FileSystemException e) {
      String reason = e.getReason() == null ? e.getClass().getSimpleName() : e.getReason();
      throw new IOException("--dir cannot be created: " + e.getFile() + ": " + reason, e);
    }
    if (!Files.isWritable(directory)) {
      throw new IOException("--dir is not writable: " + directory);
    }
  }

  /** A JVM that ends by a signal would exit with 128 and more: ours has stopped in order. */
  private static void stop(Deque<Runnable> closers) {
    Thread closing =
        Thread.ofPlatform().name("close").daemon().start(() -> closers.forEach(Runnable::run));
    try {
      // Acknowledged writes are on disk, so a node that is slow to close is not waited for any
      // longer.
      closing.join(STOP_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    Runtime.getRuntime().halt(0);
  }

  private static void println(PrintWriter out, String line) {
    out.println(line);
    out.flush();
  }

  private static String oneLine(Throwable failure) {
    Throwable cause = failure;
    while (cause.getMessage() == null && cause.getCause() != null) {
      cause = cause.getCause();
    }
    return String.valueOf(cause.getMessage()).replace('\n', ' ');
  }
}
