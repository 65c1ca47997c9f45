/** A registry that brings a model to every replica, and releases it step by step. */
module io.quorate.models {
  requires transitive io.quorate.consensus;
  requires transitive io.quorate.serving;
  requires transitive io.quorate.training;
  requires org.slf4j;
  requires static org.jspecify;

  exports io.quorate.models;
}
