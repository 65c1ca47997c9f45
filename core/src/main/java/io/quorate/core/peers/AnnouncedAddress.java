package io.quorate.core.peers;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Address;
import java.util.List;

/**
 * The address of a node, as announced by the node itself.
 *
 * <pre>
 * text    id
 * int64   start     in milliseconds since 1970: a later start of the node counts
 * text    host
 * varint  port
 * </pre>
 */
record AnnouncedAddress(NodeId id, long start, Address address) {
  private static final int VERSION = 1;
  private static final int MAX_TEXT_BYTES = 255;
  private static final int MIN_BYTES = 13;

  /** A message: the version, the number of entries as a varint, the entries. */
  static final Codec<List<AnnouncedAddress>> MESSAGE =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, List<AnnouncedAddress> all) {
          out.int8(VERSION).varint(all.size());
          all.forEach(each -> each.write(out));
        }

        @Override
        public List<AnnouncedAddress> read(ByteReader in) {
          in.expectVersion(VERSION, "whereabouts");
          int count = in.count(MIN_BYTES, "whereabouts");
          AnnouncedAddress[] all = new AnnouncedAddress[count];
          for (int i = 0; i < count; i++) {
            all[i] = readOne(in);
          }
          return List.of(all);
        }
      };

  private void write(ByteWriter out) {
    out.text(id.value()).int64(start).text(address.host()).varint(address.port());
  }

  private static AnnouncedAddress readOne(ByteReader in) {
    try {
      return new AnnouncedAddress(
          NodeId.of(in.text(MAX_TEXT_BYTES, "id")),
          in.int64(),
          new Address(in.text(MAX_TEXT_BYTES, "host"), in.varint(65_535, "port")));
    } catch (IllegalArgumentException e) {
      throw new MalformedException("malformed whereabouts: " + e.getMessage());
    }
  }
}
