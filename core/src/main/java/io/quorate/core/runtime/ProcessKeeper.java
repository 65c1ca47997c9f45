package io.quorate.core.runtime;

import java.lang.Thread.UncaughtExceptionHandler;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the process running while a node is open, since all other threads of a node are daemons. If
 * the main method fails, the process ends with exit code 1, so that its supervisor restarts it.
 */
final class ProcessKeeper {
  private static final Logger log = LoggerFactory.getLogger(ProcessKeeper.class);

  private static final long STACK_BYTES = 1;

  /** The keepers of all open nodes, for the case that the main method fails. */
  private static final Queue<ProcessKeeper> OPEN = new ConcurrentLinkedQueue<>();

  private final CountDownLatch released = new CountDownLatch(1);

  /** Releases all nodes, then handles the failure as the JVM would have done. */
  private record MainFailure(ThreadGroup group) implements UncaughtExceptionHandler {
    @Override
    public void uncaughtException(Thread main, Throwable failure) {
      OPEN.forEach(ProcessKeeper::release);
      group.uncaughtException(main, failure);
    }
  }

  /** Called by the thread that opens the node. */
  void start(String threadName) {
    OPEN.add(this);
    endWithMain(Thread.currentThread());
    Thread keeper = new Thread(null, this::keep, threadName, STACK_BYTES, false);
    keeper.setDaemon(false);
    keeper.start();
  }

  /** Only for a main thread without a handler of the application. */
  private static void endWithMain(Thread opener) {
    ThreadGroup group = opener.getThreadGroup();
    if (opener.getName().equals("main") && opener.getUncaughtExceptionHandler() == group) {
      opener.setUncaughtExceptionHandler(new MainFailure(group));
    }
  }

  private void keep() {
    while (released.getCount() > 0) {
      try {
        released.await();
      } catch (InterruptedException e) {
        log.debug("process stays alive until its node closes", e);
      }
    }
    OPEN.remove(this);
  }

  /** Lets the process end. May be called before {@link #start}. */
  void release() {
    released.countDown();
  }
}
