/** Distributed training, its data files, and embedding tables. */
@SuppressWarnings("module") // The modules that the qualified exports name are built later.
module io.quorate.training {
  requires transitive io.quorate.replication;
  requires transitive io.quorate.topics;
  requires org.slf4j;

  exports io.quorate.replication.data;
  exports io.quorate.replication.data.listing to
      io.quorate.s3;
  exports io.quorate.replication.parameters;
  exports io.quorate.replication.training;
  exports io.quorate.replication.training.buffer to
      io.quorate.pytorch;
  exports io.quorate.replication.training.optimizer to
      io.quorate.torch.training;

  provides io.quorate.core.maintenance.StoreProvider with
      io.quorate.replication.parameters.maintenance.TableStoreProvider;
}
