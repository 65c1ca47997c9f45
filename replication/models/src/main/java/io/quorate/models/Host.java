package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.callback.Scope;

/**
 * The parts of a process that all classes of its registry share.
 *
 * @param process a random number that distinguishes this start of the node from all others
 */
record Host(
    Environment environment,
    Scope scope,
    NodeTimer timer,
    Wire wire,
    long process,
    CatalogCopy copy) {
  static Host on(Environment environment) {
    Scope scope =
        new Scope(
            environment.eventLoop(ModelRegistry.KIND), environment.clock(), "the model registry");
    // A simulated process gets the same random numbers if it opens the registry again.
    long process = environment.random("process").nextLong() + scope.nowNanos();
    return new Host(
        environment,
        scope,
        new NodeTimer(environment, scope),
        Wire.of(environment),
        process,
        new CatalogCopy(process));
  }
}
