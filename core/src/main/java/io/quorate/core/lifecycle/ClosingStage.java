package io.quorate.core.lifecycle;

import io.quorate.core.Environment;
import io.quorate.core.Registration;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The order in which a node of a cluster closes. Within a stage, the newest part closes first. An
 * environment without a {@link #NOTICE} has no stages, and closes all parts the newest first.
 */
public enum ClosingStage {
  /** The node reports that it is not ready. */
  NOTICE,
  /** The hooks that the application has passed to {@link Environment#onClose}. */
  HOOKS,
  /** Runs of jobs finish. */
  JOBS,
  /** Subscribers finish their deliveries. */
  DELIVERIES,
  /** Work under locks and permits finishes. The earlier stages may still begin such work. */
  LOCKED_WORK,
  /** Message buses send the messages that they have accepted, and close. */
  PUBLISHES,
  /** Trainers hand their last checkpoints to a node that stays. All stores begin together. */
  HANDOFFS,
  /** The components that were handed over to the cluster. */
  STORES,
  /** All other parts. The oldest of them release the locks and hand over leadership. */
  COMPONENTS;

  record Staged(ClosingStage stage, Supplier<? extends CompletionStage<?>> ending)
      implements Supplier<CompletionStage<?>> {
    @Override
    public CompletionStage<?> get() {
      return ending.get();
    }
  }

  /** As {@link Environment#onClose}, in this stage. */
  public Registration add(Environment environment, Supplier<? extends CompletionStage<?>> ending) {
    return environment.onClose(new Staged(this, ending));
  }
}
