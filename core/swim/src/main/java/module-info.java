/** Membership and failure detection by gossip. */
module io.quorate.swim {
  requires transitive io.quorate.core;
  requires org.slf4j;

  exports io.quorate.core.membership;
}
