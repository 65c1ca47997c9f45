package io.quorate.core.identity;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.TransportOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Describes where a data directory runs, in terms that a snapshot of its volume does not copy.
 *
 * <p>On an application's own environment, the location comes from {@code Transport.advertised} and
 * {@code Storage.locate}. Simulated nodes keep no lineage.
 */
public final class NodeLocation {
  /** The JDK's way to the host name may wait for DNS. */
  private static final Path HOST_NAME = Path.of("/proc/sys/kernel/hostname");

  private NodeLocation() {}

  /** Empty for a process without a fixed port or peers, such as a command on a stopped node. */
  public static Optional<String> of(EnvironmentOptions options, Storage storage) {
    TransportOptions transport = options.transport();
    return transport.listen().port() == 0 && transport.peers().orElse(List.of()).isEmpty()
        ? Optional.empty()
        : Optional.of(of(transport.advertise().orElse("") + " " + transport.listen(), storage));
  }

  /** The location of a user's environment, as far as its transport and storage tell. */
  static String of(Environment environment) {
    return of(String.valueOf(environment.transport().advertised()), environment.storage());
  }

  private static String of(String address, Storage storage) {
    Optional<Path> file =
        storage.locate(LineageRegistry.FILE).map(path -> path.toAbsolutePath().normalize());
    return String.join(" ", hostName(), address, file.map(Path::toString).orElse(""));
  }

  private static String hostName() {
    try {
      return Files.readString(HOST_NAME).strip();
    } catch (IOException notLinux) {
      return "";
    }
  }
}
