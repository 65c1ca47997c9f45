package io.quorate.core.transport.tcp;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Resolves host names. Each look-up has its own thread, since a name service may take ten seconds
 * and more. Concurrent requests for the same name share one look-up. The last answers are kept.
 * Thread-safe.
 */
final class AsyncHostResolver {
  /** Limit for concurrent look-ups; more fail at once. */
  private static final int MAX_THREADS = 64;

  private static final int MAX_WAITING = 4_096;
  private static final int MAX_KNOWN = 4_096;
  private static final long IDLE_SECONDS = 5;

  private final ThreadPoolExecutor threads;
  private final NameService names;

  /** Callbacks for each name that is being looked up. Guarded by this, as is the next field. */
  private final Map<String, List<TransportBackgroundExecutor.Resolved>> waiting =
      new LinkedHashMap<>();

  /** The last answer for each name; the oldest are removed. */
  private final Map<String, List<InetAddress>> known =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, List<InetAddress>> eldest) {
          return size() > MAX_KNOWN;
        }
      };

  /** Resolves a name and blocks until then; as {@link InetAddress#getAllByName}. */
  interface NameService {
    InetAddress[] addressesOf(String host) throws UnknownHostException;
  }

  AsyncHostResolver(String threadName, NameService names) {
    this.names = names;
    this.threads =
        new ThreadPoolExecutor(
            0,
            MAX_THREADS,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            task -> {
              Thread thread = new Thread(null, task, threadName, 0, false);
              thread.setDaemon(true);
              return thread;
            });
  }

  /** The last known addresses of {@code host}; empty if it was never resolved. */
  synchronized List<InetAddress> known(String host) {
    return known.getOrDefault(host, List.of());
  }

  /**
   * Resolves {@code host} and calls {@code resolved} on another thread, or at once on this one if
   * no thread is available.
   */
  void ask(String host, TransportBackgroundExecutor.Resolved resolved) {
    synchronized (this) {
      List<TransportBackgroundExecutor.Resolved> others = waiting.get(host);
      if (others != null) {
        if (others.size() < MAX_WAITING) {
          others.add(resolved);
          return;
        }
      } else {
        waiting.put(host, new ArrayList<>(List.of(resolved)));
        try {
          threads.execute(() -> lookUp(host));
          return;
        } catch (RejectedExecutionException e) {
          waiting.remove(host);
        }
      }
    }
    resolved.resolved(List.of(), "too many names wait to be resolved");
  }

  private void lookUp(String host) {
    List<InetAddress> found = List.of();
    String problem = "host cannot be resolved: " + host;
    try {
      found = List.of(names.addressesOf(host));
      problem = found.isEmpty() ? problem : "";
    } catch (UnknownHostException e) {
      NettyLoops.log.debug("name not resolved host={}", host, e);
    } finally {
      tell(host, found, problem);
    }
  }

  private void tell(String host, List<InetAddress> found, String problem) {
    List<TransportBackgroundExecutor.Resolved> told;
    synchronized (this) {
      told = waiting.remove(host);
      if (!found.isEmpty()) {
        known.remove(host);
        known.put(host, found);
      }
    }
    told.forEach(each -> each.resolved(found, problem));
  }

  void close() {
    threads.shutdownNow();
  }
}
