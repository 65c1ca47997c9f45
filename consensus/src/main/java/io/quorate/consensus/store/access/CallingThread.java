package io.quorate.consensus.store.access;

/** The identity of a thread that has called the library. Does not keep the thread alive. */
public final class CallingThread {
  private static final ThreadLocal<CallingThread> CURRENT =
      ThreadLocal.withInitial(CallingThread::new);

  private CallingThread() {}

  /** The same instance for each call of one thread. */
  public static CallingThread current() {
    return CURRENT.get();
  }
}
