package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.pubsub.*;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;

/** A job queue on three nodes, which all work on the jobs. One node dies, and no job is lost. */
final class JobQueue {
  public static void main(String... args) throws Exception {
    var nodes = Cluster.local(Files.createTempDirectory("nodes"), 3, "a", "b", "c");
    nodes.forEach(node -> await(node.ready()));
    var queues = nodes.stream().map(Cluster::topics).toList();
    await(queues.get(0).create("jobs", TopicOptions.of(TopicKind.DEDUP)));
    BlockingQueue<String> results = new LinkedBlockingQueue<>();
    Subscriber worker = job -> results.add(job.message().text() + " done");
    for (MessageBus queue : queues) {
      await(queue.subscribe("jobs", SubscribeOptions.group("workers"), worker));
    }
    for (int i = 1; i <= 100; i++) {
      await(queues.get(2).publish("jobs", Message.of("image " + i)));
      if (i == 50) {
        nodes.get(0).close();
      }
    }
    Set<String> done = new HashSet<>(); // a job is repeated if its worker dies
    while (done.size() < 100) {
      done.add(results.take());
    }
    System.out.println(done.size() + " jobs done");
    nodes.forEach(Cluster::close);
  }
}
