package io.quorate.examples.gateway;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.StateMachine;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/** Counts the requests of each user. A command is the name of a user. */
final class UsageLedger implements StateMachine<String, Long> {
  private final Map<String, Long> requests = new HashMap<>();

  long total() {
    return requests.values().stream().mapToLong(Long::longValue).sum();
  }

  @Override
  public Long apply(Applied at, String user) {
    return requests.merge(user, 1L, Long::sum);
  }

  @Override
  public Frozen freeze() {
    // Sorted, so that equal states give equal bytes in every process.
    Map<String, Long> copy = new TreeMap<>(requests);
    return out -> {
      DataOutputStream data = new DataOutputStream(out);
      data.writeInt(copy.size());
      for (Map.Entry<String, Long> entry : copy.entrySet()) {
        data.writeUTF(entry.getKey());
        data.writeLong(entry.getValue());
      }
    };
  }

  @Override
  public void restore(InputStream in) throws IOException {
    requests.clear();
    DataInputStream data = new DataInputStream(in);
    for (int left = data.readInt(); left > 0; left--) {
      requests.put(data.readUTF(), data.readLong());
    }
  }
}
