package io.quorate.core.transport.tcp;

import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Runs the transport's work that would block an event loop: resolving names and reading certificate
 * files.
 */
public final class TransportBackgroundExecutor implements AutoCloseable {
  /** The time to wait for a name that was resolved before, until the former answer is used. */
  private static final long TIMEOUT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private final ScheduledThreadPoolExecutor periodic;
  private final AsyncHostResolver hostResolver;

  public TransportBackgroundExecutor(String threadName) {
    this(threadName, InetAddress::getAllByName);
  }

  /** Asks {@code names} instead of the system. */
  TransportBackgroundExecutor(String threadName, AsyncHostResolver.NameService names) {
    this.hostResolver = new AsyncHostResolver(threadName + "-dns", names);
    this.periodic =
        new ScheduledThreadPoolExecutor(
            1,
            task -> {
              Thread thread = new Thread(null, task, threadName, 0, false);
              thread.setDaemon(true);
              return thread;
            });
    periodic.setRemoveOnCancelPolicy(true);
  }

  /** Takes all addresses of a host; if there is none, the problem. */
  interface Resolved {
    void resolved(List<InetAddress> addresses, String problem);
  }

  /** Runs {@code task} repeatedly, with a pause of {@code period} between runs. */
  void repeat(Duration period, Runnable task) {
    long nanos = period.toNanos();
    periodic.scheduleWithFixedDelay(
        () -> {
          try {
            task.run();
          } catch (Throwable e) {
            // An exception would silently cancel all later runs.
            NettyLoops.log.error("periodic task failed", e);
          }
        },
        nanos,
        nanos,
        TimeUnit.NANOSECONDS);
  }

  /**
   * Resolves {@code host} and calls back on {@code loop}; literal addresses at once. A slow name
   * service delays only the callers that ask for that name, and only until its first answer.
   */
  void resolve(String host, NettyLoop loop, Resolved resolved) {
    InetAddress literal = literal(host);
    if (literal != null) {
      resolved.resolved(List.of(literal), "");
      return;
    }
    Answer answer = new Answer(host, loop, resolved);
    boolean known = !hostResolver.known(host).isEmpty();
    hostResolver.ask(host, answer::give);
    if (known) {
      answer.giveKnownLater();
    }
  }

  /** The answer to one caller: the first result, given once. Its state belongs to the loop. */
  private final class Answer {
    private final String host;
    private final NettyLoop loop;
    private final Resolved resolved;
    private boolean given;

    private Answer(String host, NettyLoop loop, Resolved resolved) {
      this.host = host;
      this.loop = loop;
      this.resolved = resolved;
    }

    /** Any thread. */
    private void give(List<InetAddress> addresses, String problem) {
      try {
        loop.execute(() -> giveNow(addresses, problem));
      } catch (RejectedExecutionException e) {
        NettyLoops.log.debug("name resolved after the time-out host={}", host, e);
      }
    }

    private void giveKnownLater() {
      loop.schedule(TIMEOUT_NANOS, () -> giveNow(hostResolver.known(host), ""));
    }

    private void giveNow(List<InetAddress> addresses, String problem) {
      if (!given) {
        given = true;
        resolved.resolved(addresses, problem);
      }
    }
  }

  /** Resolves {@code host} on the calling thread, which may block. */
  InetAddress resolveNow(String host) {
    InetAddress literal = literal(host);
    if (literal != null) {
      return literal;
    }
    try {
      return InetAddress.getByName(host);
    } catch (UnknownHostException e) {
      throw new IllegalArgumentException("listen host cannot be resolved: " + host, e);
    }
  }

  @Override
  public void close() {
    periodic.shutdownNow();
    hostResolver.close();
  }

  /** Parses {@code host} as a literal address; null if it is a name. */
  static InetAddress literal(String host) {
    return NetUtil.createInetAddressFromIpAddressString(host);
  }
}
