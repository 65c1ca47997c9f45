package io.quorate.resilience.balance;

import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts consecutive failures of users' code, and logs the first, second, fourth, eighth, … */
final class CallbackFailureLog {
  private static final Logger log = LoggerFactory.getLogger(CallbackFailureLog.class);

  private final String what;
  private final AtomicLong count = new AtomicLong();

  CallbackFailureLog(String what) {
    this.what = what;
  }

  void add(Throwable failure) {
    long failures = count.incrementAndGet();
    if (Long.bitCount(failures) == 1) {
      log.warn("{} failed, calls continue failures={}", what, failures, failure);
    }
  }
}
