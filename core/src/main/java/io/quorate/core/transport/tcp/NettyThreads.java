package io.quorate.core.transport.tcp;

import io.netty.util.internal.ThreadExecutorMap;

/** Recognizes the event loops of Netty, including those of the application. */
public final class NettyThreads {
  private NettyThreads() {}

  /** Returns whether the calling thread belongs to an event executor, and so must not block. */
  public static boolean isCurrent() {
    return ThreadExecutorMap.currentExecutor() != null;
  }
}
