package io.quorate.consensus.bench;

import java.net.InetAddress;
import org.jgroups.protocols.TCP;

/** Creates JGroups transports that stay on the loopback interface. */
public final class LoopbackTcp {
  private LoopbackTcp() {}

  /** Returns a transport without diagnostics, which would join a multicast group. */
  public static TCP at(int port) throws Exception {
    TCP tcp = new TCP();
    tcp.setBindAddr(InetAddress.getLoopbackAddress()).setBindPort(port);
    return tcp.setDiagnosticsHandler(tcp.createDiagnosticsHandler().setEnabled(false));
  }
}
