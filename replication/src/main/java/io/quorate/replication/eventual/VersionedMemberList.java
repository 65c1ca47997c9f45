package io.quorate.replication.eventual;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.Tag;
import io.quorate.replication.cluster.StoreNodeListCodec;
import java.util.List;

/**
 * The members of a store, as set by one call: the tag, then the members, see {@link
 * StoreNodeListCodec}.
 *
 * @param tag the larger one wins; {@link Tag#NONE} for the members with which a store was opened
 */
record VersionedMemberList(Tag tag, List<NodeId> members) {
  ByteWriter write(ByteWriter out) {
    Tag.CODEC.write(out, tag);
    return StoreNodeListCodec.write(out, members);
  }

  static VersionedMemberList read(ByteReader in) {
    return new VersionedMemberList(Tag.CODEC.read(in), StoreNodeListCodec.read(in));
  }
}
