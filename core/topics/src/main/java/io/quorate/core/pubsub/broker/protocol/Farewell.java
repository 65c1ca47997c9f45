package io.quorate.core.pubsub.broker.protocol;

import java.util.List;

/**
 * The commands that end a silent session so that only deliveries in the hands of its subscribers
 * count as failed. By itself, a {@link BrokerCore} fails every delivery of a lost session, so a
 * message that repeatedly kills its worker would also use up the attempts of all messages waiting
 * behind it. Therefore the driver of a core submits these commands just before the session is lost.
 * Every release understands them.
 *
 * @param atMillis the latest time at which the core has not ended the session by itself
 * @param commands the commands to submit; may be empty
 * @hidden
 */
public record Farewell(long atMillis, List<BrokerCommand> commands) {
  public Farewell {
    commands = List.copyOf(commands);
  }
}
