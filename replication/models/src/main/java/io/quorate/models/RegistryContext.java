package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.lifecycle.Scope;

/**
 * The parts of a process that all classes of its registry share.
 *
 * @param process a random number that distinguishes this start of the node from all others
 */
record RegistryContext(
    Environment environment,
    Scope scope,
    ModelServerTimer timer,
    RegistryMessenger wire,
    long process,
    ModelCatalogCopy copy) {
  static RegistryContext on(Environment environment) {
    Scope scope =
        new Scope(
            environment.eventLoop(ModelRegistry.KIND), environment.clock(), "the model registry");
    // A simulated process gets the same random numbers if it opens the registry again.
    long process = environment.random("process").nextLong() + scope.nowNanos();
    return new RegistryContext(
        environment,
        scope,
        new ModelServerTimer(environment, scope),
        RegistryMessenger.of(environment),
        process,
        new ModelCatalogCopy(process));
  }
}
