/** A Raft node, leader election, the strongly consistent store, and replicated topics. */
@SuppressWarnings("module") // The module that the qualified export names is built later.
module io.quorate.consensus {
  requires transitive io.quorate.core;
  requires transitive io.quorate.topics;
  requires io.quorate.partitioning;
  requires org.slf4j;

  exports io.quorate.consensus.cluster.assembly to
      io.quorate.spring;
  exports io.quorate.consensus.cluster;
  exports io.quorate.consensus.coordination;
  exports io.quorate.consensus.election;
  exports io.quorate.consensus.raft;
  exports io.quorate.consensus.raft.node to
      io.quorate.cli,
      io.quorate.spring;
  exports io.quorate.consensus.replica to
      io.quorate.cli;
  exports io.quorate.consensus.sharded;
  exports io.quorate.consensus.store;
  exports io.quorate.consensus.topic;
}
