package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.Message;

/** Passes the {@link BrokerMessageAccess} from the package of {@link Message} to the brokers. */
public final class MessageAccessHolder {
  private static volatile BrokerMessageAccess access;

  private MessageAccessHolder() {}

  /** Called once, by the initializer of {@link Message}. */
  public static void set(BrokerMessageAccess implementation) {
    access = implementation;
  }

  public static BrokerMessageAccess get() {
    if (access == null) {
      // Initializes the class.
      Message.of(new byte[0]);
    }
    return access;
  }
}
