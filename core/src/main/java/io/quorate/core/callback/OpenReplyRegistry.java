package io.quorate.core.callback;

import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Tracks the uncompleted replies of one environment. When the environment has closed, no component
 * is left to complete them, so they fail, as does every later reply. Thread-safe.
 */
public final class OpenReplyRegistry {
  private static final int PARTS = 16;

  private final Part[] parts = new Part[PARTS];

  /**
   * Races are harmless: it is enough that replies created one after the other use different parts.
   */
  private int turn;

  private volatile Throwable fatal;

  private final Environment environment;

  /** Captures the context of a caller; null if callbacks run without one. */
  private volatile Supplier<Executor> context;

  private OpenReplyRegistry(Environment environment) {
    this.environment = environment;
    for (int i = 0; i < PARTS; i++) {
      parts[i] = new Part();
    }
  }

  /** Returns the open replies of {@code environment}. */
  public static OpenReplyRegistry of(Environment environment) {
    return environment.shared(OpenReplyRegistry.class, () -> new OpenReplyRegistry(environment));
  }

  /** Runs the callbacks of all later replies in the {@code context} of their callers. */
  public void use(Supplier<Executor> context) {
    this.context = context;
  }

  /** Returns the executor for the callbacks of a call that the current thread is making. */
  public Executor callerExecutor() {
    Executor callbacks = environment.callbackExecutor();
    return context == null ? callbacks : CallerContext.capture(context, callbacks);
  }

  /** Records the error that ends the environment. Allocates nothing, since the heap may be full. */
  public void endWith(Throwable error) {
    fatal = error;
  }

  /** The error that ends the environment; null if there is none. */
  Throwable fatal() {
    return fatal;
  }

  /**
   * Adds {@code reply}; returns false if the environment has closed, so that nothing will complete
   * it.
   */
  boolean add(ReplyFuture<?> reply) {
    return parts[turn++ & PARTS - 1].add(reply);
  }

  /**
   * Fails all replies. Called when all loops and files of {@code node}'s environment have closed.
   */
  public void close(NodeId node) {
    List<ReplyFuture<?>> open = new ArrayList<>();
    for (Part part : parts) {
      part.close(open);
    }
    for (ReplyFuture<?> reply : open) {
      reply.abandon(new IndeterminateException("the environment of node " + node + " was closed"));
    }
  }

  /**
   * A part of the replies, so that threads that create and complete replies rarely contend. Its
   * monitor guards its fields and the links of its replies.
   */
  static final class Part {
    /** The head of a doubly linked list. */
    private ReplyFuture<?> newest;

    private boolean closed;

    private synchronized boolean add(ReplyFuture<?> reply) {
      if (closed) {
        return false;
      }
      reply.part = this;
      reply.older = newest;
      if (newest != null) {
        newest.newer = reply;
      }
      newest = reply;
      reply.listed = true;
      return true;
    }

    /** Removes {@code reply}; does nothing if it was removed before. */
    synchronized void remove(ReplyFuture<?> reply) {
      if (!reply.listed) {
        return;
      }
      reply.listed = false;
      if (reply.newer == null) {
        newest = reply.older;
      } else {
        reply.newer.older = reply.older;
      }
      if (reply.older != null) {
        reply.older.newer = reply.newer;
      }
      reply.newer = null;
      reply.older = null;
    }

    /** Adds all replies to {@code open}, the oldest first. */
    private synchronized void close(List<ReplyFuture<?>> open) {
      closed = true;
      int from = open.size();
      for (ReplyFuture<?> reply = newest; reply != null; reply = reply.older) {
        open.add(reply);
      }
      Collections.reverse(open.subList(from, open.size()));
    }
  }
}
