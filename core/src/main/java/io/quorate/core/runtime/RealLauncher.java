package io.quorate.core.runtime;

import io.quorate.core.EnvironmentOptions;
import io.quorate.core.MemoryBudget;
import io.quorate.core.launch.Launcher;
import io.quorate.core.launch.Network;
import io.quorate.core.memory.MemoryShares;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.rpc.NetworkNode;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Starts environments that share the memory budget of this process. */
public final class RealLauncher implements Launcher {
  @Override
  public <E> E start(
      Class<E> type,
      EnvironmentOptions options,
      Function<NetworkNode, Network> join,
      Optional<Storage> storage) {
    return type.cast(
        new RealEnvironment(options, join, storage, MemoryShares.ofHeap(), MemoryBudget.ofHeap()));
  }

  @Override
  public <E> List<E> startLocal(Class<E> type, Path directory, List<String> names) {
    return LocalNodeStarter.start(directory, names).stream().map(type::cast).toList();
  }
}
