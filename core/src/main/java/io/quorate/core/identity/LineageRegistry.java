package io.quorate.core.identity;

import io.quorate.core.NodeId;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the {@link DirectoryLineage} of this node's directory, and the last known lineage of each
 * peer. Peers only see times that are durable, so a moved directory is never older than their
 * record of it. Thread-safe, with one writer of the file at a time.
 *
 * <pre>
 * int8 version 1 | own lineage | varint count | text node, lineage | CRC32C
 * </pre>
 */
final class LineageRegistry {
  static final String FILE = "cluster-lineage";

  private static final Logger log = LoggerFactory.getLogger(Identity.class);
  private static final int VERSION = 1;
  private static final int MAX_PEERS = 4_096;
  private static final int MAX_FILE_BYTES = 1 << 20;

  /** The least recently heard peer is first. Guarded by this, as are the fields below. */
  private final Map<NodeId, DirectoryLineage> peers = new LinkedHashMap<>();

  /** The connected peers whose own messages have shown them to be copies. */
  private final Set<NodeId> exposed = new TreeSet<>();

  private DirectoryLineage own = DirectoryLineage.UNKNOWN;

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
    own = DirectoryLineage.read(in);
    for (int left = in.varint(MAX_PEERS, "peers"); left > 0; left--) {
      peers.put(NodeId.of(in.text()), DirectoryLineage.read(in));
    }
  }

  /**
   * A directory at a new location does not check peers against its old records, since all peers may
   * have been restored.
   */
  synchronized void startAt(long location) {
    if (!own.includes(location)) {
      peers.clear();
    }
    own = own.at(location, 0);
  }

  synchronized DirectoryLineage own() {
    return own;
  }

  /** Writes the file, and then presents {@code next} as this node's lineage. Blocks. */
  void store(Storage storage, DirectoryLineage next) {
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

  synchronized DirectoryLineage of(NodeId peer) {
    return peers.getOrDefault(peer, DirectoryLineage.UNKNOWN);
  }

  /**
   * Judges a handshake; returns false for a copy of the directory of {@code peer}. Another
   * directory replaces no record yet, since the transport refuses it while a peer with the same
   * name is connected.
   */
  synchronized boolean admit(NodeId peer, DirectoryLineage presented) {
    return knows(peer) && of(peer).origin() != presented.origin()
        ? !presented.isCopyOf(of(peer))
        : confirm(peer, presented);
  }

  /** Notes the lineage of a connected peer; returns false instead if it is that of a copy. */
  synchronized boolean confirm(NodeId peer, DirectoryLineage presented) {
    if (presented.isCopyOf(of(peer))) {
      return false;
    }
    note(peer, presented);
    return true;
  }

  synchronized void expose(NodeId peer) {
    exposed.add(peer);
  }

  synchronized void disconnected(NodeId peer) {
    exposed.remove(peer);
  }

  /** Returns whether a peer whose handshake had {@code presented} has proved a copy since. */
  synchronized boolean isSuperseded(NodeId peer, DirectoryLineage presented) {
    // A user's environment may connect before a cluster reads its storage.
    return presented.equals(DirectoryLineage.UNKNOWN)
        ? exposed.contains(peer)
        : presented.origin() == of(peer).origin() && presented.isCopyOf(of(peer));
  }

  /** Notes a third node's record of {@code peer}, if it is newer. */
  synchronized void learn(NodeId peer, DirectoryLineage reported) {
    if (!knows(peer) || reported.supersedes(of(peer))) {
      note(peer, reported);
    }
  }

  /**
   * The last {@code limit} peers that this node has heard of, except the {@code connected} ones.
   */
  synchronized List<NodeId> absent(Set<NodeId> connected, int limit) {
    List<NodeId> all = peers.keySet().stream().filter(peer -> !connected.contains(peer)).toList();
    return all.subList(Math.max(0, all.size() - limit), all.size());
  }

  private void note(NodeId peer, DirectoryLineage lineage) {
    if (!lineage.equals(DirectoryLineage.UNKNOWN)) {
      peers.remove(peer);
      peers.put(peer, lineage);
    }
    if (peers.size() > MAX_PEERS) {
      peers.remove(peers.keySet().iterator().next());
    }
  }
}
