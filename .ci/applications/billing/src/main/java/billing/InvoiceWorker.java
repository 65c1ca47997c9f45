package billing;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.store.ConsistentStore;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Bills one month after another under a lock. Even months take longer than a closing node waits,
 * odd months do not. The worker trusts a value from {@code withLock}, and reports the month as
 * done.
 */
record InvoiceWorker(DistributedLock lock, ConsistentStore<String, Long> progress, Ledger ledger)
    implements Runnable {

  @Override
  public void run() {
    while (true) {
      try {
        long month = lock.withLock(Duration.ofMinutes(1), this::bill).join();
        ledger.add("done", month + "/" + invoicesOf(month));
      } catch (CompletionException e) {
        System.err.println("billing failed: " + e.getCause());
        Calls.pause(200);
      }
    }
  }

  private CompletableFuture<Long> bill(DistributedLock.Held held) {
    long month = read("month");
    while (read("billed-" + month) == invoicesOf(month)) {
      write("month", ++month);
    }
    ledger.add("began", Long.toString(month));
    long billed = read("billed-" + month);
    while (billed < invoicesOf(month) && held.isHeld()) {
      ledger.add("billed", month + "/" + ++billed);
      Calls.pause(100);
      write("billed-" + month, billed);
    }
    ledger.add(billed < invoicesOf(month) ? "stopped" : "finished", Long.toString(month));
    return CompletableFuture.completedFuture(month);
  }

  private static long invoicesOf(long month) {
    return month % 2 == 0 ? 100 : 20;
  }

  private long read(String key) {
    return Calls.repeat(() -> progress.get(key)).map(found -> found.value()).orElse(0L);
  }

  private void write(String key, long value) {
    Calls.repeat(() -> progress.put(key, value));
  }
}
