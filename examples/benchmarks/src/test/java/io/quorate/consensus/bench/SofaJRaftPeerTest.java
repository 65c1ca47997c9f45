package io.quorate.consensus.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.rpc.RpcServer;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** On Linux, a server on all interfaces also takes its port at a second loopback address. */
@EnabledOnOs(OS.LINUX)
class SofaJRaftPeerTest {
  @Test
  void a_member_listens_only_on_its_own_address() throws IOException {
    int port = LoopbackPorts.free();
    RpcServer server = SofaJRaftPeer.server(new PeerId("127.0.0.1", port), new NodeOptions());
    assertThat(server.init(null)).isTrue();
    try {
      assertThat(isFree("127.0.0.1", port)).isFalse();
      assertThat(isFree("127.0.0.2", port)).isTrue();
    } finally {
      server.shutdown();
    }
  }

  private static boolean isFree(String host, int port) throws IOException {
    try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getByName(host))) {
      return socket.isBound();
    } catch (BindException _) {
      return false;
    }
  }
}
