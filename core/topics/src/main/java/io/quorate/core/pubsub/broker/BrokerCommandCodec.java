package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * Commands as bytes: {@code int8 version 1 | int8 kind | fields}, values as in {@link Fields}.
 *
 * <pre>
 * 1 Create       text topic | Options
 * 2 DropGroup    text topic | text group
 * 3 Publish      text topic | bool stamp? | [text producer | varint sequence]
 *                | varint messages | Message*
 * 4 Ask          text topic | Message | ReplyTo
 * 5 Answer       ReplyTo | Message
 * 6 OpenSession  text session | varint leaseMillis
 * 7 KeepAlive    text session
 * 8 CloseSession text session
 * 9 Resume       text session
 * 10 Subscribe   text session | varint subscription | text pattern | text group | Start
 *                | varint credits
 * 11 Unsubscribe text session | varint subscription
 * 13 Tick
 * 14 Describe    text topic
 * 15 Settle      text session | varint settlements
 *                | (varint subscription | varint tag | varint count | int8 verdict
 *                | varint delayMillis | text reason)*
 * 16 Delete      text topic
 * 17 Change      text topic | Options
 * 18 Schedule    text topic | bool stamp? | [text producer | varint sequence]
 *                | varint messages | (varint deliverAtMillis, or 0 for none | Message)*
 * 19 Clock       varint wallMillis
 * 20 Trim        text topic
 * 21 Load        text topic | varint partition | varint groups | text* | varint messages | Message*
 * 22 Seek        text topic | text group | varint partitions | varint*
 * 23 Load        as 21 | varint sequences | varint*
 * 24 Subscribe   as 10, for a read-only subscription
 * 25 Restrict    text session | varint subscription | bool readOnly
 * 26 ReadAhead   text session | varint subscription | varint bytes; unknown up to 0f55ed9e
 * 27 Upgrade     varint level; unknown to 0.3.0, as is 28
 * 28 Requeue     Message
 * 29 Dismiss     text topic | text group | varint partition | varint sequences | varint*;
 *                unknown to 0.4.0
 * </pre>
 *
 * <p>16 and 17 are unknown to 0.1, 18 and 19 to all releases up to 8c4e70f, and 20 to 22 to those
 * up to e35e56a9: their replicas stop at them, as those of 4aa5a810 do at 23, and those of 0f55ed9e
 * at 24 and 25. 12 was a Settle without counts, each of one delivery; it is still read.
 */
public final class BrokerCommandCodec implements Codec<BrokerCommand> {
  private static final int VERSION = 1;
  private static final int MIN_MESSAGE_BYTES = 4;
  private static final int MIN_SETTLEMENT_BYTES = 5;
  private static final int MAX_REASON_BYTES = 3 * 1_024;
  private static final int SMALL_BYTES = 128;
  private static final int MESSAGE_OVERHEAD_BYTES = 8;
  private static final int MAX_ROOM_BYTES = 1 << 20;

  private final BrokerMessageAccess messages;

  public BrokerCommandCodec(BrokerMessageAccess messages) {
    this.messages = messages;
  }

  /** As {@link BrokerCommand#mayGrowState}. */
  public static boolean mayGrowState(byte[] bytes) {
    int kind = bytes.length > 1 ? bytes[1] : 0;
    return kind == 1 || storesMessages(bytes);
  }

  /**
   * Returns whether the command that was written as {@code bytes} brings messages. Costs nothing.
   */
  public static boolean storesMessages(byte[] bytes) {
    int kind = bytes.length > 1 ? bytes[1] : 0;
    return kind == 3 || kind == 4 || kind == 18 || kind == 21 || kind == 23 || kind == 28;
  }

  @Override
  public byte[] encode(BrokerCommand command) {
    // For these, the writer grows to the exact size and needs no final copy.
    boolean exact = command instanceof BrokerCommand.Publish || command.messages().size() == 1;
    ByteWriter out = new ByteWriter(exact ? SMALL_BYTES : room(command));
    write(out, command);
    return out.finish();
  }

  /** About as much as {@code command} needs, so that a large one is not copied as it grows. */
  private static int room(BrokerCommand command) {
    long room = SMALL_BYTES;
    for (Message message : command.messages()) {
      room += message.sizeBytes() + MESSAGE_OVERHEAD_BYTES;
    }
    return (int) Math.min(room, MAX_ROOM_BYTES);
  }

  @Override
  public void write(ByteWriter out, BrokerCommand command) {
    out.int8(VERSION);
    switch (command) {
      case BrokerCommand.Publish(String topic, var stamp, List<Message> all) -> {
        Fields.write(out.int8(3).text(topic), stamp);
        write(out.varint(all.size()), all);
      }
      case BrokerCommand.Settle(String session, var settlements) -> {
        out.int8(15).text(session).varint(settlements.size());
        settlements.forEach(each -> write(out, each));
      }
      case BrokerCommand.Schedule schedule -> write(out.int8(18), schedule);
      case BrokerCommand.Clock(long wallMillis) -> out.int8(19).varint(wallMillis);
      case BrokerCommand.Create(String topic, var options) ->
          Fields.write(out.int8(1).text(topic), options);
      case BrokerCommand.DropGroup(String topic, String group) ->
          out.int8(2).text(topic).text(group);
      case BrokerCommand.Ask(String topic, Message message, var replyTo) -> {
        messages.write(out.int8(4).text(topic), message);
        Fields.write(out, replyTo);
      }
      case BrokerCommand.Answer(var replyTo, Message message) -> {
        Fields.write(out.int8(5), replyTo);
        messages.write(out, message);
      }
      case BrokerCommand.OpenSession(String session, long leaseMillis) ->
          out.int8(6).text(session).varint(leaseMillis);
      case BrokerCommand.KeepAlive(String session) -> out.int8(7).text(session);
      case BrokerCommand.CloseSession(String session) -> out.int8(8).text(session);
      case BrokerCommand.Resume(String session) -> out.int8(9).text(session);
      case BrokerCommand.Subscribe wish -> write(out.int8(wish.readOnly() ? 24 : 10), wish);
      case BrokerCommand.Restrict(String session, long subscription, boolean readOnly) ->
          out.int8(25).text(session).varint(subscription).bool(readOnly);
      case BrokerCommand.Unsubscribe(String session, long subscription) ->
          out.int8(11).text(session).varint(subscription);
      case BrokerCommand.Tick() -> out.int8(13);
      case BrokerCommand.Describe(String topic) -> out.int8(14).text(topic);
      case BrokerCommand.Delete(String topic) -> out.int8(16).text(topic);
      case BrokerCommand.Change(String topic, var options) ->
          Fields.write(out.int8(17).text(topic), options);
      case BrokerCommand.Upgrade(int level) -> out.int8(27).varint(level);
      case BrokerCommand.Requeue(Message letter) -> messages.write(out.int8(28), letter);
      case BrokerCommand.Dismiss(String topic, String group, int partition, var sequences) ->
          writeSequences(out.int8(29).text(topic).text(group).varint(partition), sequences);
      case BrokerCommand.Trim(String topic) -> out.int8(20).text(topic);
      case BrokerCommand.ReadAhead(String session, long subscription, int bytes) ->
          out.int8(26).text(session).varint(subscription).varint(bytes);
      case BrokerCommand.Load load -> write(out.int8(load.sequences().isEmpty() ? 21 : 23), load);
      case BrokerCommand.Seek(String topic, String group, List<Long> sequences) ->
          writeSequences(out.int8(22).text(topic).text(group), sequences);
    }
  }

  private void write(ByteWriter out, BrokerCommand.Schedule schedule) {
    Fields.write(out.text(schedule.topic()), schedule.stamp());
    out.varint(schedule.messages().size());
    for (Message message : schedule.messages()) {
      out.varint(message.deliverAt().map(Instant::toEpochMilli).orElse(0L));
      messages.write(out, message);
    }
  }

  private void write(ByteWriter out, BrokerCommand.Load load) {
    out.text(load.topic()).varint(load.partition()).varint(load.settledBy().size());
    load.settledBy().forEach(out::text);
    out.varint(load.messages().size());
    load.messages().forEach(message -> messages.write(out, message));
    if (!load.sequences().isEmpty()) {
      writeSequences(out, load.sequences());
    }
  }

  private static void writeSequences(ByteWriter out, List<Long> sequences) {
    out.varint(sequences.size());
    sequences.forEach(out::varint);
  }

  private void write(ByteWriter out, List<Message> all) {
    if (all instanceof EncodedMessageList) {
      List<EncodedMessage> encoded = EncodedMessageList.encode(all);
      out.ensureRoom(encoded.stream().mapToInt(message -> message.length).sum());
      encoded.forEach(message -> message.write(out));
    } else {
      out.ensureRoom(all.stream().mapToInt(messages::minBytes).sum());
      all.forEach(message -> messages.write(out, message));
    }
  }

  static void write(ByteWriter out, BrokerCommand.Subscribe subscribe) {
    out.text(subscribe.session())
        .varint(subscribe.subscription())
        .text(subscribe.pattern().value())
        .text(subscribe.group().orElse(""));
    Fields.write(out, subscribe.start());
    out.varint(subscribe.credits());
  }

  private static void write(ByteWriter out, BrokerCommand.Settlement settlement) {
    out.varint(settlement.subscription())
        .varint(settlement.tag())
        .varint(settlement.count())
        .int8(settlement.verdict().ordinal())
        .varint(settlement.delayMillis())
        .text(settlement.reason());
  }

  @Override
  public BrokerCommand read(ByteReader in) {
    in.expectVersion(VERSION, "broker command");
    return Fields.checked(in, () -> readBody(in));
  }

  private BrokerCommand readBody(ByteReader in) {
    int kind = in.uint8();
    return switch (kind) {
      case 1 -> new BrokerCommand.Create(Fields.name(in), Fields.options(in));
      case 2 -> new BrokerCommand.DropGroup(Fields.name(in), Fields.name(in));
      case 3 -> new BrokerCommand.Publish(Fields.name(in), Fields.producer(in), several(in));
      case 4 -> new BrokerCommand.Ask(Fields.name(in), messages.read(in), Fields.replyTo(in));
      case 5 -> new BrokerCommand.Answer(Fields.replyTo(in), messages.read(in));
      case 6 -> new BrokerCommand.OpenSession(Fields.name(in), in.varint());
      case 7 -> new BrokerCommand.KeepAlive(Fields.name(in));
      case 8 -> new BrokerCommand.CloseSession(Fields.name(in));
      case 9 -> new BrokerCommand.Resume(Fields.name(in));
      case 10 -> subscribe(in);
      case 11 -> new BrokerCommand.Unsubscribe(Fields.name(in), in.varint());
      case 12 -> new BrokerCommand.Settle(Fields.name(in), settlements(in, false));
      case 13 -> new BrokerCommand.Tick();
      case 14 -> new BrokerCommand.Describe(Fields.name(in));
      case 15 -> new BrokerCommand.Settle(Fields.name(in), settlements(in, true));
      case 16 -> new BrokerCommand.Delete(Fields.name(in));
      case 17 -> new BrokerCommand.Change(Fields.name(in), Fields.options(in));
      case 18 -> new BrokerCommand.Schedule(Fields.name(in), Fields.producer(in), scheduled(in));
      case 19 -> new BrokerCommand.Clock(in.varint());
      case 20 -> new BrokerCommand.Trim(Fields.name(in));
      case 26 -> new BrokerCommand.ReadAhead(Fields.name(in), in.varint(), Fields.number(in));
      case 21, 23 ->
          new BrokerCommand.Load(
              Fields.name(in),
              Fields.number(in),
              list(in, Fields::name),
              several(in),
              kind == 21 ? List.of() : list(in, ByteReader::varint));
      case 22 ->
          new BrokerCommand.Seek(Fields.name(in), Fields.name(in), list(in, ByteReader::varint));
      case 24 -> subscribe(in).withReadOnly(true);
      case 25 -> new BrokerCommand.Restrict(Fields.name(in), in.varint(), in.bool());
      case 27 -> new BrokerCommand.Upgrade(Fields.number(in));
      case 28 -> new BrokerCommand.Requeue(messages.read(in));
      case 29 ->
          new BrokerCommand.Dismiss(
              Fields.name(in), Fields.name(in), Fields.number(in), list(in, ByteReader::varint));
      default -> throw in.malformed("no broker command " + kind);
    };
  }

  static BrokerCommand.Subscribe subscribe(ByteReader in) {
    return new BrokerCommand.Subscribe(
        Fields.name(in),
        in.varint(),
        TopicPattern.of(Fields.name(in)),
        Fields.optionalName(in),
        Fields.start(in),
        Fields.number(in));
  }

  private static <T> List<T> list(ByteReader in, Function<ByteReader, T> element) {
    List<T> list = new ArrayList<>();
    for (int left = in.count(1, "elements"); left > 0; left--) {
      list.add(element.apply(in));
    }
    return list;
  }

  private static List<Message> several(ByteReader in) {
    int count = in.count(MIN_MESSAGE_BYTES, "messages");
    List<EncodedMessage> several = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      several.add(EncodedMessage.read(in));
    }
    return new EncodedMessageList(several);
  }

  private List<Message> scheduled(ByteReader in) {
    int count = in.count(MIN_MESSAGE_BYTES + 1, "messages");
    List<Message> scheduled = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      long atMillis = in.varint();
      Message message = messages.read(in);
      scheduled.add(
          atMillis == 0 ? message : message.withDeliverAt(Instant.ofEpochMilli(atMillis)));
    }
    return scheduled;
  }

  private static List<BrokerCommand.Settlement> settlements(ByteReader in, boolean counted) {
    int count = in.count(MIN_SETTLEMENT_BYTES, "settlements");
    List<BrokerCommand.Settlement> settlements = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      settlements.add(
          new BrokerCommand.Settlement(
              in.varint(),
              in.varint(),
              counted ? Fields.number(in) : 1,
              Fields.constant(in, BrokerCommand.Verdict.values()),
              in.varint(),
              in.text(MAX_REASON_BYTES, "reason")));
    }
    return settlements;
  }
}
