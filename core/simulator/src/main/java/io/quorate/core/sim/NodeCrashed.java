package io.quorate.core.sim;

import io.quorate.core.lifecycle.ProcessEnded;

/** Unwinds the code of a process that has just ceased to exist. */
final class NodeCrashed extends ProcessEnded {
  NodeCrashed(SimNode<?> node) {
    super("simulated crash of " + node.id());
  }
}
