package io.quorate.core.runtime;

import io.quorate.core.EnvironmentOptions;
import io.quorate.core.transport.TransportOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Describes where a data directory runs, in terms that a snapshot of its volume does not copy. */
final class NodeLocation {
  /** The JDK's way to the host name may wait for DNS. */
  private static final Path HOST_NAME = Path.of("/proc/sys/kernel/hostname");

  private NodeLocation() {}

  /** Empty for a process without a fixed port or peers, such as a command on a stopped node. */
  static Optional<String> of(EnvironmentOptions options) {
    TransportOptions transport = options.transport();
    return options
        .dataDirectory()
        .filter(
            path ->
                transport.listen().port() != 0 || !transport.peers().orElse(List.of()).isEmpty())
        .map(
            path ->
                String.join(
                    " ",
                    hostName(),
                    transport.advertise().orElse(""),
                    transport.listen().toString(),
                    path.toAbsolutePath().normalize().toString()));
  }

  private static String hostName() {
    try {
      return Files.readString(HOST_NAME).strip();
    } catch (IOException notLinux) {
      return "";
    }
  }
}
