/** Circuit breakers, retries, limits, health checks and load balancers. */
@SuppressWarnings("module") // The modules that the qualified export names are built later.
module io.quorate.resilience {
  requires org.slf4j;
  // Needed only for flight recorder events.
  requires static jdk.jfr;

  exports io.quorate.resilience;
  exports io.quorate.resilience.balance;
  exports io.quorate.resilience.framework to
      io.quorate.spring;
  exports io.quorate.resilience.judge to
      io.quorate.clients,
      io.quorate.inference,
      io.quorate.models,
      io.quorate.serving,
      io.quorate.spring;
}
