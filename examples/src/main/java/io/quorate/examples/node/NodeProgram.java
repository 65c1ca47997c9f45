package io.quorate.examples.node;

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
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;

/** Runs one node until it is told to stop. */
@Command(
    name = "node",
    description = "One node of a cluster, with three stores over HTTP.",
    footerHeading = "%nOperations, through the HTTP API of any member:%n",
    footer = {
      "Start    Start every member of --cluster once before you rely on the cluster.",
      "         Until then, a wiped node looks like a new one. GET /ready tells",
      "         whether a node serves.",
      "Add      Start the node with --join, and wait for 'join done' in its log.",
      "         All nodes keep serving while keys move.",
      "Remove   DELETE /cluster/ID, for a live or a dead node. Stop the node once",
      "         GET /cluster shows its phase as 'removed'. To replace a node, add",
      "         the new one first.",
      "Move     Start the node at the new address with its directory and id.",
      "New disk Start the node with its former arguments and an empty directory.",
      "Back up  GET /backup/quorum, /backup/strong or /backup/eventual.",
      "Restore  PUT the backup to the same path.",
      "Recover  After the loss of a majority, data that was only on the lost disks",
      "         is gone. PUT the id of one survivor to its /recovery/members. Then",
      "         start the lost nodes with empty directories and --join: --cluster",
      "         would bootstrap a second cluster. Finally, PUT /recovery/keys on",
      "         each of them, so that they stop waiting for the lost copies."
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
      description = {
        "All members with the addresses that this node connects to: n1=HOST:PORT,n2=HOST:PORT,...",
        "With --peers the ids alone are enough."
      })
  private String cluster;

  @Option(
      names = "--peers",
      description = {
        "HOST:PORT,...: the --listen addresses of some nodes; may include this node.",
        "A DNS name that resolves to all nodes, such as a headless service, works too."
      })
  private String peers;

  @Option(
      names = "--join",
      description = {
        "HOST:PORT,...: the --http addresses of members of a running cluster to join.",
        "Ignored if --cluster lists this node. DELETE /cluster/ID removes a node."
      })
  private String join;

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
  public Integer call() throws InterruptedException {
    PrintWriter out = spec.commandLine().getOut();
    PrintWriter err = spec.commandLine().getErr();
    NodeOptions options = options();
    AtomicReference<Node> running = new AtomicReference<>();
    Thread stop = new Thread(() -> stop(running.get()), "stop");
    Runtime.getRuntime().addShutdownHook(stop);
    Node node;
    try {
      prepare(directory);
      node = Node.start(options, line -> println(out, line), e -> fail(err, e));
      running.set(node);
    } catch (StorageException e) {
      Runtime.getRuntime().removeShutdownHook(stop);
      err.println(oneLine(e));
      return FAILED;
    } catch (IOException | RuntimeException e) {
      Runtime.getRuntime().removeShutdownHook(stop);
      throw new ParameterException(spec.commandLine(), oneLine(e), e);
    }
    println(out, "ready id=" + options.id() + " http=" + node.httpAddress());
    new CountDownLatch(1).await();
    return 0;
  }

  private NodeOptions options() {
    try {
      return new NodeOptions(
          NodeId.of(id),
          Address.parse(listen),
          Address.parse(http),
          directory,
          cluster == null ? new TreeMap<>() : NodeOptions.parseCluster(cluster),
          peers == null ? List.of() : NodeOptions.parseAddresses(peers),
          join == null ? List.of() : NodeOptions.parseAddresses(join),
          Optional.ofNullable(tls),
          Duration.ofSeconds(timeout),
          names);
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
  private static void stop(Node node) {
    if (node != null) {
      Thread closing = new Thread(node::close, "close");
      closing.setDaemon(true);
      closing.start();
      try {
        // Acknowledged writes are on disk, so a node that is slow to close is not waited for any
        // longer.
        closing.join(STOP_MILLIS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    Runtime.getRuntime().halt(0);
  }

  /**
   * Ends the process when a running node fails, in the same way as for damage found at its start.
   */
  private static void fail(PrintWriter err, Throwable reason) {
    err.println(oneLine(reason));
    err.flush();
    Runtime.getRuntime().halt(FAILED);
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
