package io.quorate.consensus.bench;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.JRaftUtils;
import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.RaftGroupService;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.StateMachineAdapter;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import com.alipay.sofa.jraft.rpc.RaftRpcServerFactory;
import com.alipay.sofa.jraft.rpc.RpcServer;
import com.alipay.sofa.jraft.rpc.impl.BoltRpcServer;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * sofa-jraft over Bolt, with its RocksDB log; synced, votes too. Its checksum of log
 * entries stays off, as by default. It runs on this project's Netty, not on the one of 2019 that it
 * asks for.
 */
final class SofaJRaftPeer implements Peer {
  private static final int KEY_BYTES = 16;

  private final List<RaftGroupService> services = new ArrayList<>();
  private final Node leader;
  private final Map<ByteBuffer, byte[]> state;

  SofaJRaftPeer(Path directory) throws Exception {
    List<Map<ByteBuffer, byte[]>> states = new ArrayList<>();
    int basePort = 8_200 + (int) (ProcessHandle.current().pid() % 50) * 4;
    for (int number = 0; number < 3; number++) {
      Path at = Files.createDirectories(directory.resolve("jraft-" + number));
      Map<ByteBuffer, byte[]> own = new ConcurrentHashMap<>();
      services.add(member(at, own, basePort, number));
      states.add(own);
    }
    int found = -1;
    while (found < 0) {
      Thread.sleep(20);
      for (int i = 0; i < services.size(); i++) {
        found = services.get(i).getRaftNode().isLeader() ? i : found;
      }
    }
    leader = services.get(found).getRaftNode();
    state = states.get(found);
  }

  /** Starts one of three members, with its files in the existing directory {@code at}. */
  static RaftGroupService member(Path at, Map<ByteBuffer, byte[]> state, int basePort, int number) {
    Configuration members = new Configuration();
    for (int i = 0; i < 3; i++) {
      members.addPeer(new PeerId("127.0.0.1", basePort + i));
    }
    RaftOptions raft = new RaftOptions();
    raft.setSync(true);
    raft.setSyncMeta(true);
    NodeOptions options = new NodeOptions();
    options.setRaftOptions(raft);
    options.setInitialConf(members);
    options.setFsm(new Puts(state));
    options.setSnapshotIntervalSecs(0);
    options.setLogUri(at.resolve("log").toString());
    options.setRaftMetaUri(at.resolve("meta").toString());
    PeerId self = members.listPeers().get(number);
    RaftGroupService service = new RaftGroupService("bench", self, options, server(self, options));
    service.start();
    return service;
  }

  /** The default server with its executors, except that the default listens on all interfaces. */
  static RpcServer server(PeerId self, NodeOptions options) {
    RpcServer server =
        new BoltRpcServer(new com.alipay.remoting.rpc.RpcServer(self.getIp(), self.getPort(), true));
    RaftRpcServerFactory.addRaftRequestProcessors(
        server,
        JRaftUtils.createExecutor("RAFT-RPC-executor-", options.getRaftRpcThreadPoolSize()),
        JRaftUtils.createExecutor("CLI-RPC-executor-", options.getCliRpcThreadPoolSize()));
    return server;
  }

  @Override
  public CompletableFuture<?> put(byte[] key, byte[] value) {
    return put(leader, key, value);
  }

  static CompletableFuture<?> put(Node leader, byte[] key, byte[] value) {
    byte[] command = Arrays.copyOf(key, KEY_BYTES + value.length);
    System.arraycopy(value, 0, command, KEY_BYTES, value.length);
    CompletableFuture<Long> future = new CompletableFuture<>();
    Closure done = status -> complete(future, status, 0L);
    leader.apply(new Task(ByteBuffer.wrap(command), done));
    return future;
  }

  @Override
  public CompletableFuture<?> read(byte[] key) {
    CompletableFuture<byte[]> future = new CompletableFuture<>();
    leader.readIndex(
        ReadOnlyOption.ReadOnlySafe,
        key,
        new ReadIndexClosure() {
          @Override
          public void run(Status status, long index, byte[] context) {
            complete(future, status, state.get(ByteBuffer.wrap(key)));
          }
        });
    return future;
  }

  private static <T> void complete(CompletableFuture<T> future, Status status, T value) {
    if (status.isOk()) {
      future.complete(value);
    } else {
      future.completeExceptionally(new IllegalStateException(status.getErrorMsg()));
    }
  }

  @Override
  public void close() throws InterruptedException {
    services.forEach(RaftGroupService::shutdown);
    for (RaftGroupService service : services) {
      service.join();
    }
  }

  private static final class Puts extends StateMachineAdapter {
    private final Map<ByteBuffer, byte[]> state;

    Puts(Map<ByteBuffer, byte[]> state) {
      this.state = state;
    }

    @Override
    public void onApply(Iterator entries) {
      while (entries.hasNext()) {
        ByteBuffer data = entries.getData().duplicate();
        byte[] key = new byte[KEY_BYTES];
        data.get(key);
        byte[] value = new byte[data.remaining()];
        data.get(value);
        state.put(ByteBuffer.wrap(key), value);
        Closure done = entries.done();
        if (done != null) {
          done.run(Status.OK());
        }
        entries.next();
      }
    }
  }
}
