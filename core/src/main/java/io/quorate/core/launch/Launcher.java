package io.quorate.core.launch;

import io.quorate.core.EnvironmentOptions;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.rpc.NetworkNode;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.function.Function;

/**
 * Starts real environments. The runtime provides this service, so that the interface which every
 * component uses does not depend on the components that the runtime starts.
 */
public interface Launcher {
  /** Finds the runtime. */
  static Launcher find() {
    return ServiceLoader.load(Launcher.class, Launcher.class.getClassLoader())
        .findFirst()
        .orElseGet(Launcher::withoutServiceFile);
  }

  /**
   * Tools that repackage jars may drop the service file, or not rewrite it when they relocate
   * classes.
   */
  private static Launcher withoutServiceFile() {
    try {
      return Class.forName("io.quorate.core.runtime.RealLauncher")
          .asSubclass(Launcher.class)
          .getConstructor()
          .newInstance();
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(
          "the runtime of quorate-core is missing; keep its classes when you shrink the jar", e);
    }
  }

  /** Starts a node, and returns it as the caller's interface {@code type}. */
  <E> E start(
      Class<E> type,
      EnvironmentOptions options,
      Function<NetworkNode, Network> join,
      Optional<Storage> storage);

  /** Starts nodes that find each other on loopback. */
  <E> List<E> startLocal(Class<E> type, Path directory, List<String> names);
}
