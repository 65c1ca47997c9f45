package io.quorate.core.pubsub.host;

import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import io.quorate.core.rights.RequiredRight;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The rights that commands of a broker need. See also {@link ClientSessionAuthorizer}.
 *
 * <p>Once a worker that may consume has subscribed to a group, the group's readers no longer affect
 * the topic or the group's position.
 */
public final class TopicRights {
  private static final List<RequiredRight> OF_MEMBERS =
      List.of(RequiredRight.toWrite(RequiredRight.ALL));

  private TopicRights() {}

  /** The rights for {@code command}. */
  public static List<RequiredRight> needsOf(BrokerCommand command) {
    return switch (command) {
      case BrokerCommand.Publish(String topic, _, _) -> toWrite(topic);
      case BrokerCommand.Schedule(String topic, _, _) -> toWrite(topic);
      case BrokerCommand.Ask(String topic, _, _) -> toWrite(topic);
      case BrokerCommand.Create(String topic, TopicOptions options) -> toDefine(topic, options);
      case BrokerCommand.Change(String topic, TopicOptions options) -> toDefine(topic, options);
      case BrokerCommand.Delete(String topic) -> toWrite(topic);
      case BrokerCommand.Trim(String topic) -> toWrite(topic);
      case BrokerCommand.DropGroup(String topic, _) -> toWrite(topic);
      case BrokerCommand.Describe(String topic) -> List.of(toRead(topic));
      case BrokerCommand.Subscribe wish ->
          wish.readOnly() ? OF_MEMBERS : topicsOf(wish).map(TopicRights::toRead).toList();
      case BrokerCommand.Settle _,
          BrokerCommand.OpenSession _,
          BrokerCommand.KeepAlive _,
          BrokerCommand.CloseSession _,
          BrokerCommand.ReadAhead _,
          BrokerCommand.Resume _,
          BrokerCommand.Unsubscribe _,
          BrokerCommand.Answer _ ->
          List.of();
      case BrokerCommand.Load _,
          BrokerCommand.Seek _,
          BrokerCommand.Clock _,
          BrokerCommand.Restrict _,
          BrokerCommand.Upgrade _,
          BrokerCommand.Dismiss _,
          BrokerCommand.Requeue _,
          BrokerCommand.Tick _ ->
          OF_MEMBERS;
    };
  }

  /** The session in which a bus sends {@code command}; empty if it needs none. */
  static Optional<String> sessionOf(BrokerCommand command) {
    return switch (command) {
      case BrokerCommand.Settle(String session, _) -> Optional.of(session);
      case BrokerCommand.OpenSession(String session, _) -> Optional.of(session);
      case BrokerCommand.KeepAlive(String session) -> Optional.of(session);
      case BrokerCommand.CloseSession(String session) -> Optional.of(session);
      case BrokerCommand.ReadAhead(String session, _, _) -> Optional.of(session);
      case BrokerCommand.Resume(String session) -> Optional.of(session);
      case BrokerCommand.Subscribe wish -> Optional.of(wish.session());
      case BrokerCommand.Unsubscribe(String session, _) -> Optional.of(session);
      case BrokerCommand.Ask(_, _, var replyTo) -> Optional.of(replyTo.session());
      case BrokerCommand.Create _,
          BrokerCommand.Delete _,
          BrokerCommand.Trim _,
          BrokerCommand.Load _,
          BrokerCommand.Seek _,
          BrokerCommand.Change _,
          BrokerCommand.Describe _,
          BrokerCommand.DropGroup _,
          BrokerCommand.Publish _,
          BrokerCommand.Schedule _,
          BrokerCommand.Clock _,
          BrokerCommand.Answer _,
          BrokerCommand.Restrict _,
          BrokerCommand.Upgrade _,
          BrokerCommand.Dismiss _,
          BrokerCommand.Requeue _,
          BrokerCommand.Tick _ ->
          Optional.empty();
    };
  }

  /** The rights without which {@code wish} is read-only. */
  static List<RequiredRight> toConsume(BrokerCommand.Subscribe wish) {
    return topicsOf(wish)
        .map(topic -> RequiredRight.toConsume(topic, wish.group().orElse("")))
        .toList();
  }

  /** The outcomes of a subscription without its right. A bus would retry after a failure. */
  public static List<Outcome> endOfSubscription(String reason) {
    return List.of(Outcome.refused(Refusal.Code.UNKNOWN, reason));
  }

  static RequiredRight toRead(String topic) {
    return RequiredRight.toRead("topic/" + topic);
  }

  /** The pattern {@code a.**} also matches the topic {@code a}. */
  private static Stream<String> topicsOf(BrokerCommand.Subscribe wish) {
    return Stream.of(wish.pattern().value(), wish.pattern().value().replace(".**", ""));
  }

  private static List<RequiredRight> toWrite(String topic) {
    return List.of(RequiredRight.toWrite("topic/" + topic));
  }

  private static List<RequiredRight> toDefine(String topic, TopicOptions options) {
    return Stream.concat(Stream.of(topic), options.redelivery().deadLetterTopic().stream())
        .flatMap(each -> toWrite(each).stream())
        .toList();
  }
}
