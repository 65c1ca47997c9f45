package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.callback.ListenerRegistry;
import java.util.function.Consumer;

/** Reports the progress of a save to the caller's listener, outside the event loop. */
final class SaveListener implements SaveProgress {
  private final ListenerRegistry<Consumer<SaveProgress>> listeners;

  SaveListener(Environment environment, SaveProgress progress) {
    this.listeners =
        ListenerRegistry.ofChanges(environment, "checkpoint progress", newest -> newest);
    if (progress != NONE) {
      listeners.add(event -> event.accept(progress));
    }
  }

  @Override
  public void shardWritten(ShardInfo shard, int done, int total) {
    listeners.tell(progress -> progress.shardWritten(shard, done, total));
  }

  @Override
  public void committed(CheckpointInfo info) {
    listeners.tell(progress -> progress.committed(info));
  }

  @Override
  public void archived(CheckpointInfo info) {
    listeners.tell(progress -> progress.archived(info));
  }

  @Override
  public void copied(NodeId peer, int copies) {
    listeners.tell(progress -> progress.copied(peer, copies));
  }
}
