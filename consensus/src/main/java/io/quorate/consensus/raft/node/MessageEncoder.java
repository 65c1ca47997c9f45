package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Message;
import io.quorate.consensus.raft.core.MessageCodec;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.core.codec.ByteWriter;

/**
 * Encodes the messages of all groups of a node, each prefixed with the group's id and the sender's
 * directory id. Owned by the host's loop.
 */
final class MessageEncoder {
  private final ByteWriter out = new ByteWriter(128);

  /** The last append, and its bytes: a leader often sends the same one to several peers. */
  private Message latest;

  private byte[] latestBytes;

  byte[] encode(long groupId, long birth, Message message) {
    if (message == latest) {
      return latestBytes;
    }
    out.clear();
    out.int64(groupId).int64(birth);
    if (message instanceof Message.Append append) {
      MessageCodec.writeHead(out, append);
      latestBytes = RaftEntry.behind(out, append.entries());
      latest = append;
      return latestBytes;
    }
    MessageCodec.INSTANCE.write(out, message);
    return out.toByteArray();
  }
}
