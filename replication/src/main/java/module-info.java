/** Quorum and eventually consistent stores, and checkpoints. */
@SuppressWarnings("module") // The module that the qualified exports name is built later.
module io.quorate.replication {
  requires transitive io.quorate.core;
  requires transitive io.quorate.partitioning;
  requires org.slf4j;

  exports io.quorate.replication;
  exports io.quorate.replication.calls to
      io.quorate.training;
  exports io.quorate.replication.checkpoint;
  exports io.quorate.replication.cluster to
      io.quorate.training,
      io.quorate.spring;
  exports io.quorate.replication.crdt;
  exports io.quorate.replication.eventual;
  exports io.quorate.replication.local;
  exports io.quorate.replication.quorum;

  provides io.quorate.core.maintenance.StoreProvider with
      io.quorate.replication.maintenance.ReplicatedStoreProvider;
}
