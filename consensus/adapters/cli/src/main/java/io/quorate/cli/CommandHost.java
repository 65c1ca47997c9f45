package io.quorate.cli;

import io.quorate.consensus.raft.node.OfflineRaftFiles;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.storage.Storage;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Function;

/**
 * The machine on which a command runs, real or simulated.
 *
 * @param cluster connects to the running nodes
 * @param files opens the data directory of a stopped node, as a session without contacts
 * @param in the standard input, for archives
 * @param out the standard output, for archives
 */
record CommandHost(
    Function<ConnectionOptions, ClusterSession> cluster,
    Function<Path, ClusterSession> files,
    InputStream in,
    OutputStream out) {

  /** This machine. */
  static CommandHost real(Function<ConnectionOptions, ClusterSession> cluster) {
    // System.out would hide a broken pipe.
    return new CommandHost(
        cluster, CommandHost::open, System.in, new FileOutputStream(FileDescriptor.out));
  }

  private static ClusterSession open(Path directory) {
    String name = ownerOf(directory);
    requireSameUser(directory);
    EnvironmentOptions options = EnvironmentOptions.of(NodeId.of(name), "stopped");
    return ClusterSession.alone(
        Environment.real(options.withDataDirectory(directory)), ClusterSession::block);
  }

  private static String ownerOf(Path directory) {
    String wrong = "DIRECTORY must be the data directory of a node, was " + directory;
    if (!Files.isDirectory(directory.resolve("raft"))) {
      throw new IllegalArgumentException(wrong);
    }
    try (Storage storage = Storage.directory(directory)) {
      return OfflineRaftFiles.owner(storage).orElseThrow(() -> new IllegalArgumentException(wrong));
    }
  }

  /** Opening a log may create files, which the node must be able to write later. */
  private static void requireSameUser(Path directory) {
    try {
      String owner = Files.getOwner(directory.resolve("raft")).getName();
      String user = System.getProperty("user.name");
      if (user.equals("root") && !owner.equals(user)) {
        throw new RefusedException("run this as the user " + owner + ", who owns the files");
      }
    } catch (IOException e) {
      throw new RefusedException(Main.reason(e), e);
    }
  }
}
