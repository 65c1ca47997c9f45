package io.quorate.consensus.raft.storage;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.core.EventLoop;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Remembers nothing, and says at once that it does. */
public final class MemoryJournal implements Journal {
  private final EventLoop loop;
  private final Durable listener;
  private long last;
  private boolean telling;

  public MemoryJournal(EventLoop loop, Durable listener) {
    this.loop = loop;
    this.listener = listener;
  }

  @Override
  public CompletableFuture<List<byte[]>> recover() {
    return CompletableFuture.completedFuture(List.of());
  }

  @Override
  public long append(Effect.Persist unit) {
    last++;
    if (!telling) {
      telling = true;
      loop.execute(
          () -> {
            telling = false;
            listener.durable(last);
          });
    }
    return last;
  }

  @Override
  public long lastUnit() {
    return last;
  }

  @Override
  public void dropBefore(long unit) {}
}
