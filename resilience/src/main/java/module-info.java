/** Circuit breakers, retries, limits, health checks and load balancers. */
@SuppressWarnings("module") // The module that the qualified export names is built later.
module io.quorate.resilience {
  requires org.slf4j;
  // Needed only for flight recorder events.
  requires static jdk.jfr;

  exports io.quorate.resilience;
  exports io.quorate.resilience.balance;
  exports io.quorate.resilience.judge to
      io.quorate.models;
  exports io.quorate.resilience.serving;
}
