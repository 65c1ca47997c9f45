package io.quorate.replication.eventual;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.Tag;
import io.quorate.replication.cluster.NodeLists;
import java.util.List;

/**
 * The members of a store, as set by one call: the tag, then the members, see {@link NodeLists}.
 *
 * @param tag the larger one wins; {@link Tag#NONE} for the members with which a store was opened
 */
record Listing(Tag tag, List<NodeId> members) {
  ByteWriter write(ByteWriter out) {
    Tag.CODEC.write(out, tag);
    return NodeLists.write(out, members);
  }

  static Listing read(ByteReader in) {
    return new Listing(Tag.CODEC.read(in), NodeLists.read(in));
  }
}
