package io.quorate.core.identity;

import io.quorate.core.NodeId;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import java.util.LinkedHashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link Lineage} of this node's directory, and the last one of each peer. Peers only see times
 * that are durable, so a moved directory is never behind their knowledge. Thread-safe, with one
 * writer of the file at a time.
 *
 * <pre>
 * int8 version 1 | own lineage | varint count | text node, lineage | CRC32C
 * </pre>
 */
final class Lineages {
  static final String FILE = "cluster-lineage";

  private static final Logger log = LoggerFactory.getLogger(Identity.class);
  private static final int VERSION = 1;
  private static final int MAX_PEERS = 4_096;
  private static final int MAX_FILE_BYTES = 1 << 20;

  /** The least recently heard peer is first. Guarded by this, as are the fields below. */
  private final Map<NodeId, Lineage> peers = new LinkedHashMap<>();

  private Lineage own = Lineage.UNKNOWN;

  /** Reads the file; a damaged one counts as absent. Blocks. */
  synchronized void load(Storage storage) {
    try {
      ChecksummedFile.find(storage, FILE, MAX_FILE_BYTES).ifPresent(this::read);
    } catch (CorruptionException e) {
      log.warn(
          "lineage of the directory is damaged, beginning a new one reason={}", e.getMessage());
    }
  }

  private void read(ByteReader in) {
    in.expectVersion(VERSION, "file " + FILE);
    own = Lineage.read(in);
    for (int left = in.varint(MAX_PEERS, "peers"); left > 0; left--) {
      peers.put(NodeId.of(in.text()), Lineage.read(in));
    }
  }

  /** A directory at a new location judges no peer by its past: all may have been restored. */
  synchronized void startAt(long location) {
    if (!own.includes(location)) {
      peers.clear();
    }
    own = own.at(location, 0);
  }

  synchronized Lineage own() {
    return own;
  }

  /** Writes the file, and then presents {@code next} as this node's lineage. Blocks. */
  void store(Storage storage, Lineage next) {
    ByteWriter out = next.writeTo(new ByteWriter().int8(VERSION));
    synchronized (this) {
      out.varint(peers.size());
      peers.forEach((peer, lineage) -> lineage.writeTo(out.text(peer.value())));
    }
    ChecksummedFile.write(storage, FILE, out);
    synchronized (this) {
      own = next;
    }
  }

  synchronized boolean knows(NodeId peer) {
    return peers.containsKey(peer);
  }

  /** Returns false for a copy of the directory of {@code peer}; otherwise notes its lineage. */
  synchronized boolean admit(NodeId peer, Lineage presented) {
    if (presented.isCopyOf(peers.getOrDefault(peer, Lineage.UNKNOWN))) {
      return false;
    }
    if (!presented.equals(Lineage.UNKNOWN)) {
      peers.remove(peer);
      peers.put(peer, presented);
    }
    if (peers.size() > MAX_PEERS) {
      peers.remove(peers.keySet().iterator().next());
    }
    return true;
  }
}
