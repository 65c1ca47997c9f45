package io.quorate.consensus.bench;

import com.hazelcast.config.Config;
import com.hazelcast.core.Hazelcast;
import com.hazelcast.core.HazelcastInstance;
import com.hazelcast.topic.ITopic;
import io.quorate.benchmarks.LocalHazelcast;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Hazelcast's ReliableTopic on three members in this JVM, in memory, two synchronous backups.
 *
 * <p>A listener that falls behind by what the topic holds is ended, and then there is nobody left to
 * deliver to. So the publisher waits for the slowest.
 */
final class HazelcastTopicPeer implements TopicPeer {
  private static final String TOPIC = "bench";

  /** Of the 10,000 messages that the topic holds. */
  private static final long MOST_AHEAD = 8_000;

  private static final long PAUSE_NANOS = TimeUnit.MICROSECONDS.toNanos(50);

  private final List<HazelcastInstance> members = new ArrayList<>();

  /** By member. */
  private final List<AtomicLong> delivered = new ArrayList<>();

  private long published;
  private final ITopic<byte[]> topic;

  HazelcastTopicPeer() {
    int port = 21_000 + (int) (ProcessHandle.current().pid() % 1_000) * 4;
    for (int i = 0; i < 3; i++) {
      Config config = LocalHazelcast.config("bench-" + port, port, 3);
      config.getRingbufferConfig(TOPIC).setBackupCount(2);
      members.add(Hazelcast.newHazelcastInstance(config));
    }
    for (HazelcastInstance member : members) {
      AtomicLong own = new AtomicLong();
      delivered.add(own);
      member.<byte[]>getReliableTopic(TOPIC).addMessageListener(message -> own.incrementAndGet());
    }
    topic = members.get(0).getReliableTopic(TOPIC);
  }

  @Override
  public CompletableFuture<?> publish(byte[] payload) {
    published++;
    while (published - delivered.stream().mapToLong(AtomicLong::get).min().orElse(0) > MOST_AHEAD) {
      LockSupport.parkNanos(PAUSE_NANOS);
    }
    return topic.publishAsync(payload).toCompletableFuture();
  }

  @Override
  public long delivered() {
    return delivered.stream().mapToLong(AtomicLong::get).sum();
  }

  @Override
  public void close() {
    members.forEach(HazelcastInstance::shutdown);
  }
}
