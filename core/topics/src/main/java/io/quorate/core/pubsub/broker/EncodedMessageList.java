package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.Message;
import java.util.AbstractList;
import java.util.List;
import java.util.RandomAccess;

/** The messages of a command that was read from bytes. Each {@link #get} decodes one. Immutable. */
public final class EncodedMessageList extends AbstractList<Message> implements RandomAccess {
  private final List<EncodedMessage> encoded;

  EncodedMessageList(List<EncodedMessage> encoded) {
    this.encoded = encoded;
  }

  /** Returns {@code messages} in their encoded form, which costs nothing for this kind of list. */
  public static List<EncodedMessage> encode(List<Message> messages) {
    return messages instanceof EncodedMessageList list
        ? list.encoded
        : messages.stream().map(EncodedMessage::of).toList();
  }

  @Override
  public Message get(int index) {
    return encoded.get(index).decode();
  }

  @Override
  public int size() {
    return encoded.size();
  }
}
