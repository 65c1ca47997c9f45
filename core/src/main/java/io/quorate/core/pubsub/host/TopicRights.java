package io.quorate.core.pubsub.host;

import io.quorate.core.pubsub.BrokerCommand;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.rights.Need;
import java.util.List;
import java.util.stream.Stream;

/** The rights that commands of a broker need. Sessions have random names, which protect them. */
public final class TopicRights {
  private TopicRights() {}

  /** The rights for {@code command}. A command that is not named here is for members. */
  public static List<Need> needsOf(BrokerCommand command) {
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
      return toRead(subscribe.pattern());
    }
    boolean ofSession =
        command instanceof BrokerCommand.OpenSession
            || command instanceof BrokerCommand.KeepAlive
            || command instanceof BrokerCommand.CloseSession
            || command instanceof BrokerCommand.Resume
            || command instanceof BrokerCommand.Unsubscribe
            || command instanceof BrokerCommand.Settle
            || command instanceof BrokerCommand.ReadAhead
            || command instanceof BrokerCommand.Answer;
    return ofSession ? List.of() : List.of(Need.toWrite(Need.ALL));
  }

  static Need toRead(String topic) {
    return Need.toRead("topic/" + topic);
  }

  /** The pattern {@code a.**} also matches the topic {@code a}. */
  private static List<Need> toRead(TopicPattern pattern) {
    return List.of(toRead(pattern.value()), toRead(pattern.value().replace(".**", "")));
  }

  private static List<Need> toWrite(String topic) {
    return List.of(Need.toWrite("topic/" + topic));
  }

  private static List<Need> toDefine(String topic, TopicOptions options) {
    return Stream.concat(Stream.of(topic), options.redelivery().deadLetterTopic().stream())
        .flatMap(each -> toWrite(each).stream())
        .toList();
  }
}
