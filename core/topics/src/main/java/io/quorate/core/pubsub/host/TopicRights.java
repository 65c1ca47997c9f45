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
  private TopicRights() {}

  /** The rights for {@code command}. A command that is not named here is for members. */
  public static List<RequiredRight> needsOf(BrokerCommand command) {
    if (command instanceof BrokerCommand.Publish publish) {
      return toWrite(publish.topic());
    } else if (command instanceof BrokerCommand.Schedule schedule) {
      return toWrite(schedule.topic());
    } else if (command instanceof BrokerCommand.Ask ask) {
      return toWrite(ask.topic());
    } else if (command instanceof BrokerCommand.Create create) {
      return toDefine(create.topic(), create.options());
    } else if (command instanceof BrokerCommand.Change change) {
      return toDefine(change.topic(), change.options());
    } else if (command instanceof BrokerCommand.Delete delete) {
      return toWrite(delete.topic());
    } else if (command instanceof BrokerCommand.Trim trim) {
      return toWrite(trim.topic());
    } else if (command instanceof BrokerCommand.DropGroup drop) {
      return toWrite(drop.topic());
    } else if (command instanceof BrokerCommand.Describe describe) {
      return List.of(toRead(describe.topic()));
    } else if (command instanceof BrokerCommand.Subscribe subscribe) {
      return subscribe.readOnly()
          ? List.of(RequiredRight.toWrite(RequiredRight.ALL))
          : topicsOf(subscribe).map(TopicRights::toRead).toList();
    }
    return sessionOf(command).isPresent() || command instanceof BrokerCommand.Answer
        ? List.of()
        : List.of(RequiredRight.toWrite(RequiredRight.ALL));
  }

  /** The session in which a bus sends {@code command}; empty if it needs none. */
  static Optional<String> sessionOf(BrokerCommand command) {
    if (command instanceof BrokerCommand.Settle settle) {
      return Optional.of(settle.session());
    } else if (command instanceof BrokerCommand.OpenSession open) {
      return Optional.of(open.session());
    } else if (command instanceof BrokerCommand.KeepAlive keepAlive) {
      return Optional.of(keepAlive.session());
    } else if (command instanceof BrokerCommand.CloseSession close) {
      return Optional.of(close.session());
    } else if (command instanceof BrokerCommand.ReadAhead ahead) {
      return Optional.of(ahead.session());
    } else if (command instanceof BrokerCommand.Resume resume) {
      return Optional.of(resume.session());
    } else if (command instanceof BrokerCommand.Subscribe subscribe) {
      return Optional.of(subscribe.session());
    } else if (command instanceof BrokerCommand.Unsubscribe unsubscribe) {
      return Optional.of(unsubscribe.session());
    } else if (command instanceof BrokerCommand.Ask ask) {
      return Optional.of(ask.replyTo().session());
    }
    return Optional.empty();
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
