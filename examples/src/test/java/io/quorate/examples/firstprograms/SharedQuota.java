package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.*;
import java.nio.file.Files;
import java.time.*;
import java.util.concurrent.CountDownLatch;

/** Three processes make at most 100 calls a minute together. One of them runs a job each day. */
final class SharedQuota {
  public static void main(String... args) throws Exception {
    var nodes = Cluster.local(Files.createTempDirectory("nodes"), 3, "a", "b", "c");
    nodes.forEach(node -> await(node.ready()));
    var shared = nodes.stream().map(Cluster::coordination).toList();
    CountDownLatch ran = new CountDownLatch(1);
    LocalTime soon = LocalTime.now(ZoneOffset.UTC).plusSeconds(3);
    for (Coordination node : shared) {
      node.daily("report", soon, ZoneOffset.UTC, run -> ran.countDown());
    }
    int calls = 0;
    for (Coordination node : shared) {
      SharedLimit quota = node.limit("provider", 100, Duration.ofMinutes(1));
      while (await(quota.acquire(1, Duration.ofSeconds(1)))) {
        calls++;
      }
    }
    System.out.println(calls + " calls");
    ran.await();
    System.out.println("the daily job ran");
    nodes.forEach(Cluster::close);
  }
}
