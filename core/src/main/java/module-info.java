/** The environment, the transport, storage and the write-ahead log. */
@SuppressWarnings("module") // The modules that the qualified export names are built later.
module io.quorate.core {
  requires org.slf4j;
  requires io.netty.common;
  requires io.netty.buffer;
  requires io.netty.transport;
  requires io.netty.codec;
  requires io.netty.handler;
  requires static io.netty.transport.classes.epoll;
  requires static org.jspecify;

  exports io.quorate.core;
  exports io.quorate.core.admin;
  exports io.quorate.core.admin.checks to
      io.quorate.consensus,
      io.quorate.replication,
      io.quorate.training;
  exports io.quorate.core.admin.keys to
      io.quorate.consensus,
      io.quorate.replication;
  exports io.quorate.core.argument to
      io.quorate.cli,
      io.quorate.consensus,
      io.quorate.examples,
      io.quorate.jackson,
      io.quorate.kafka,
      io.quorate.models,
      io.quorate.replication,
      io.quorate.simulator,
      io.quorate.spring,
      io.quorate.swim,
      io.quorate.topics,
      io.quorate.training;
  exports io.quorate.core.callback to
      io.quorate.cli,
      io.quorate.consensus,
      io.quorate.kafka,
      io.quorate.models,
      io.quorate.replication,
      io.quorate.simulator,
      io.quorate.spring,
      io.quorate.swim,
      io.quorate.topics,
      io.quorate.training;
  exports io.quorate.core.catalog;
  exports io.quorate.core.checksum to
      io.quorate.consensus,
      io.quorate.models,
      io.quorate.replication,
      io.quorate.simulator,
      io.quorate.swim,
      io.quorate.topics,
      io.quorate.training;
  exports io.quorate.core.cluster;
  exports io.quorate.core.codec;
  exports io.quorate.core.codec.block to
      io.quorate.cli,
      io.quorate.consensus,
      io.quorate.replication;
  exports io.quorate.core.codec.evolution to
      io.quorate.cassandra,
      io.quorate.consensus,
      io.quorate.jackson,
      io.quorate.replication,
      io.quorate.spring,
      io.quorate.topics;
  exports io.quorate.core.codec.format to
      io.quorate.consensus,
      io.quorate.models,
      io.quorate.replication,
      io.quorate.training;
  exports io.quorate.core.flow to
      io.quorate.consensus,
      io.quorate.replication,
      io.quorate.topics,
      io.quorate.training;
  exports io.quorate.core.future to
      io.quorate.cli,
      io.quorate.consensus,
      io.quorate.kafka,
      io.quorate.models,
      io.quorate.replication,
      io.quorate.simulator,
      io.quorate.spring,
      io.quorate.swim,
      io.quorate.topics,
      io.quorate.training;
  exports io.quorate.core.identity to
      io.quorate.consensus,
      io.quorate.examples,
      io.quorate.replication,
      io.quorate.simulator;
  exports io.quorate.core.lifecycle to
      io.quorate.cli,
      io.quorate.consensus,
      io.quorate.kafka,
      io.quorate.models,
      io.quorate.replication,
      io.quorate.simulator,
      io.quorate.spring,
      io.quorate.swim,
      io.quorate.topics,
      io.quorate.training;
  exports io.quorate.core.memory to
      io.quorate.consensus,
      io.quorate.replication;
  exports io.quorate.core.onnx to
      io.quorate.cli,
      io.quorate.models;
  exports io.quorate.core.remote to
      io.quorate.consensus,
      io.quorate.models,
      io.quorate.replication,
      io.quorate.topics,
      io.quorate.training;
  exports io.quorate.core.rights to
      io.quorate.cli,
      io.quorate.consensus,
      io.quorate.replication,
      io.quorate.spring,
      io.quorate.topics;
  exports io.quorate.core.storage.io to
      io.quorate.consensus,
      io.quorate.simulator,
      io.quorate.training;
  exports io.quorate.core.transport.bulk to
      io.quorate.training;
  exports io.quorate.core.transport.failure to
      io.quorate.cli,
      io.quorate.consensus,
      io.quorate.simulator,
      io.quorate.training;
  exports io.quorate.core.transport.rpc to
      io.quorate.simulator;
  exports io.quorate.core.transport.tcp to
      io.quorate.kafka,
      io.quorate.replication,
      io.quorate.serve;
  exports io.quorate.core.lsm to
      io.quorate.consensus,
      io.quorate.replication,
      io.quorate.topics;
  exports io.quorate.core.maintenance to
      io.quorate.consensus,
      io.quorate.replication,
      io.quorate.training,
      io.quorate.spring;
  exports io.quorate.core.status to
      io.quorate.cli,
      io.quorate.consensus,
      io.quorate.models,
      io.quorate.replication,
      io.quorate.spring,
      io.quorate.training;
  exports io.quorate.core.storage;
  exports io.quorate.core.transport;
  exports io.quorate.core.wal;

  uses io.quorate.core.launch.Launcher;
  uses io.quorate.core.maintenance.StoreProvider;

  provides io.quorate.core.launch.Launcher with
      io.quorate.core.runtime.RealLauncher;
}
