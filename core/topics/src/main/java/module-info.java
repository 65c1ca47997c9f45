/** Topics, subscriptions and the message broker. */
@SuppressWarnings("module") // The modules that the qualified exports name are built later.
module io.quorate.topics {
  requires transitive io.quorate.core;
  requires org.slf4j;

  exports io.quorate.core.pubsub;
  exports io.quorate.core.pubsub.broker.protocol to
      io.quorate.consensus,
      io.quorate.kafka;
  exports io.quorate.core.pubsub.bus to
      io.quorate.consensus;
  exports io.quorate.core.pubsub.host to
      io.quorate.consensus;
}
