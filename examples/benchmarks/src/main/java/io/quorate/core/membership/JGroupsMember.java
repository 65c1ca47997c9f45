package io.quorate.core.membership;

import io.quorate.consensus.bench.LoopbackPorts;
import java.io.PrintStream;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jgroups.Event;
import org.jgroups.JChannel;
import org.jgroups.PhysicalAddress;
import org.jgroups.Receiver;
import org.jgroups.View;
import org.jgroups.conf.ConfiguratorFactory;
import org.jgroups.conf.ProtocolStackConfigurator;
import org.jgroups.protocols.FD_ALL3;
import org.jgroups.stack.IpAddress;
import org.jgroups.util.UUID;

/**
 * One JGroups member as a process of its own, which prints what {@link MemberProcess} does: who is
 * new in a view has joined, who is missing has died. JGroups tells nobody of suspicions.
 */
final class JGroupsMember {
  private JGroupsMember() {}

  /**
   * Takes a name, the port of a seed or 0, and after how many seconds of silence a member is
   * suspected; the stack is JGroups's own {@code tcp.xml}, where it is 40.
   */
  public static void main(String[] arguments) throws Exception {
    PrintStream out = System.out;
    // JGroups prints to what it takes for the console.
    System.setOut(System.err);
    long silenceMillis = 1_000 * Long.parseLong(arguments[2]);
    try (JChannel channel = new JChannel(stack(Integer.parseInt(arguments[1])))) {
      FD_ALL3 heartbeats = channel.getProtocolStack().findProtocol(FD_ALL3.class);
      // Eight heartbeats within the time, as in tcp.xml.
      heartbeats.setTimeout(silenceMillis).setInterval(silenceMillis / 8);
      long number = Long.parseLong(arguments[0].substring(1));
      channel.addAddressGenerator(() -> new UUID(1, number));
      channel.setReceiver(new Views(out));
      channel.connect("processes");
      PhysicalAddress address =
          (PhysicalAddress)
              channel.down(new Event(Event.GET_PHYSICAL_ADDRESS, channel.getAddress()));
      out.println("ready " + ((IpAddress) address).getPort());
      MemberProcess.Stall stall = new MemberProcess.Stall();
      stall.start();
      while (System.in.read() >= 0) {
        // The parent process keeps this input open for as long as this process is to run.
      }
      out.println("stalled " + stall.worstNanos / 1_000_000);
    }
  }

  /** The stack of {@code tcp.xml}, restricted to the loopback address and the seed's port. */
  private static ProtocolStackConfigurator stack(int seedPort) throws Exception {
    int port = LoopbackPorts.free(1).getFirst();
    System.setProperty("jgroups.bind_addr", "127.0.0.1");
    System.setProperty("jgroups.tcp.port_range", "0");
    System.setProperty(
        "jgroups.tcpping.initial_hosts", "127.0.0.1[" + (seedPort == 0 ? port : seedPort) + "]");
    ProtocolStackConfigurator stack = ConfiguratorFactory.getStackConfigurator("tcp.xml");
    // The diagnostics would join a multicast group.
    stack
        .getProtocolStack()
        .get(0)
        .getProperties()
        .putAll(Map.of("bind_addr", "127.0.0.1", "bind_port", "" + port, "diag.enabled", "false"));
    return stack;
  }

  /** Views as events. */
  private static final class Views implements Receiver {
    private final PrintStream out;
    private Set<String> members = Set.of();

    Views(PrintStream out) {
      this.out = out;
    }

    @Override
    public void viewAccepted(View view) {
      long now = System.nanoTime();
      Set<String> next =
          view.getMembers().stream()
              .map(address -> "n" + ((UUID) address).getLeastSignificantBits())
              .collect(Collectors.toCollection(LinkedHashSet::new));
      next.stream()
          .filter(name -> !members.contains(name))
          .forEach(name -> out.println("JOINED " + name + " " + now));
      members.stream()
          .filter(name -> !next.contains(name))
          .forEach(name -> out.println("DIED " + name + " " + now));
      members = next;
    }
  }
}
