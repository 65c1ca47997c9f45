/** Circuit breakers, retries, limits, health checks and load balancers. */
module io.quorate.resilience {
  requires org.slf4j;
  // Needed only for flight recorder events.
  requires static jdk.jfr;

  exports io.quorate.resilience;
  exports io.quorate.resilience.balance;
  exports io.quorate.resilience.serving;
}
