package io.quorate.core.peers;

import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.identity.Identity;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.Address;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The addresses of the other nodes on disk, so that a restarted node finds them while no configured
 * address answers. They belong to the configured addresses: a copy of the directory in a cluster
 * with other addresses does not use them. All methods block.
 *
 * <pre>
 * bytes  field
 * 1      version, 1
 * n      configured addresses, then those of other nodes: a count, then host and port of each
 * 4      CRC32C of all before
 * </pre>
 */
final class PeerFile {
  /** Limit for the addresses of other nodes; any of them knows the rest. */
  static final int MAX_NODES = 32;

  private static final String PATH = Identity.PEERS;
  private static final int VERSION = 1;
  private static final int MAX_BYTES = 1 << 20;
  private static final int MIN_ADDRESS_BYTES = 3;
  private static final int MAX_HOST_BYTES = 255;
  private static final Logger log = LoggerFactory.getLogger(PeerFile.class);

  private final Storage storage;
  private final List<Address> places;

  PeerFile(Storage storage, List<Address> places) {
    this.storage = storage;
    this.places = places;
  }

  void write(List<Address> nodes) {
    ByteWriter out = new ByteWriter().int8(VERSION);
    write(out, places);
    write(out, nodes);
    try {
      ChecksummedFile.write(storage, PATH, out);
    } catch (RuntimeException e) {
      log.debug("addresses of other nodes not stored", e);
    }
  }

  private static void write(ByteWriter out, List<Address> all) {
    out.varint(all.size());
    all.forEach(each -> out.text(each.host()).varint(each.port()));
  }

  /** The stored addresses of other nodes; none if they are damaged or of another cluster. */
  List<Address> read() {
    try {
      Optional<ByteReader> content = ChecksummedFile.find(storage, PATH, MAX_BYTES);
      if (content.isEmpty()) {
        return List.of();
      }
      ByteReader in = content.get();
      in.expectVersion(VERSION, "addresses of other nodes");
      List<Address> configured = addresses(in);
      List<Address> nodes = addresses(in);
      in.expectEnd();
      return configured.equals(places) ? nodes : List.of();
    } catch (RuntimeException e) {
      log.info("addresses of other nodes not read, they will be found again", e);
      return List.of();
    }
  }

  private static List<Address> addresses(ByteReader in) {
    int count = in.count(MIN_ADDRESS_BYTES, "addresses");
    List<Address> all = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      all.add(new Address(in.text(MAX_HOST_BYTES, "host"), in.varint(65_535, "port")));
    }
    return all;
  }
}
