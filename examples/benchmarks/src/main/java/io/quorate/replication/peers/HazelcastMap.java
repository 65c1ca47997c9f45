package io.quorate.replication.peers;

import com.hazelcast.config.Config;
import com.hazelcast.config.MapConfig;
import com.hazelcast.core.Hazelcast;
import com.hazelcast.core.HazelcastInstance;
import com.hazelcast.map.IMap;
import io.quorate.benchmarks.LocalHazelcast;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;

/** Hazelcast's IMap in memory with two synchronous backups. */
public final class HazelcastMap implements Candidate {
  public static final int FIRST_PORT = 25_701;

  private final List<HazelcastInstance> instances = new ArrayList<>();
  private final List<IMap<String, byte[]>> maps = new ArrayList<>();

  HazelcastMap() {
    for (int i = 0; i < 3; i++) {
      instances.add(member());
    }
    instances.forEach(instance -> maps.add(instance.getMap("map")));
  }

  /** Starts one of three members, on the first of their ports that is free. */
  public static HazelcastInstance member() {
    Config config = LocalHazelcast.config("peers", FIRST_PORT, 3);
    config.addMapConfig(new MapConfig("map").setBackupCount(2));
    return Hazelcast.newHazelcastInstance(config);
  }

  @Override
  public CompletionStage<?> put(int operation, String key, byte[] value) {
    return maps.get(operation % 3).setAsync(key, value);
  }

  @Override
  public CompletionStage<?> get(int operation, String key) {
    return maps.get(operation % 3).getAsync(key);
  }

  @Override
  public void close() {
    instances.forEach(HazelcastInstance::shutdown);
  }
}
