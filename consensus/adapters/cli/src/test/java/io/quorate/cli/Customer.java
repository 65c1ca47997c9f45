package io.quorate.cli;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TlsOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Uses the {@link Shop} at the given addresses until the file {@code enough} exists, or a call
 * fails.
 */
public final class Customer {
  private Customer() {}

  /** Exits with 0 if all calls have succeeded, and have found the values that they expected. */
  public static void main(String[] addresses) throws IOException, InterruptedException {
    TlsOptions tls = TlsOptions.of(Path.of("web.crt"), Path.of("web.key"), Path.of("ca.crt"));
    try (Environment node =
        Environment.real(EnvironmentOptions.of(NodeId.of("web"), "quorate").withTls(tls))) {
      List<NodeId> members = Stream.of("n1", "n2", "n3").map(NodeId::of).toList();
      for (int i = 0; i < members.size(); i++) {
        node.transport().setPeer(members.get(i), Address.parse(addresses[i]));
      }
      ConsistentStore<String, Long> prices =
          Coordination.remote(node, members).store("prices", Codec.STRING, Codec.LONG);
      MessageBus bus = ReplicatedTopics.remote(node, "quorate-topics", members);
      long round = 0;
      for (; !Files.exists(Path.of("enough")); round++) {
        prices.put("round", round).join();
        bus.publish("orders", Message.of("" + round)).join();
        Thread.sleep(50);
        if (prices.get("round").join().orElseThrow().value() != round) {
          throw new AssertionError("another value in round " + round);
        } else if (round == 0) {
          Files.createFile(Path.of("loaded"));
        }
      }
      System.out.println("No request failed in " + round + " rounds.");
    }
  }
}
