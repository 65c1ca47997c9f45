/** Serves versions of a model in batches, with traffic splits and a memory limit. */
module io.quorate.serving {
  requires transitive io.quorate.resilience;
  requires org.slf4j;

  exports io.quorate.resilience.serving;
}
