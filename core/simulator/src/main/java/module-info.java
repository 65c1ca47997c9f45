/** Runs a whole cluster in one thread on virtual time, and replays it from a seed. */
module io.quorate.simulator {
  requires transitive io.quorate.core;
  requires org.slf4j;

  exports io.quorate.core.sim;
}
