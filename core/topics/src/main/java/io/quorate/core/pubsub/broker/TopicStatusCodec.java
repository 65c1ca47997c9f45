package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.GroupStatus;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Encodes the status of topics.
 *
 * <pre>
 * topics    int8 version 1 | varint count | topic*
 * topic     text name | Options as in {@link Fields} | varint partitions | stored*
 *           | varint groups | (text name | varint members | varint partitions | position*)*
 * stored    varint fromSequence | varint toSequence | varint messages | varint bytes
 * position  varint sequence | varint lag | varint inHand
 * </pre>
 */
public final class TopicStatusCodec implements Codec<List<TopicStatus>> {
  public static final TopicStatusCodec INSTANCE = new TopicStatusCodec();
  private static final int VERSION = 1;

  private TopicStatusCodec() {}

  @Override
  public void write(ByteWriter out, List<TopicStatus> topics) {
    out.int8(VERSION).varint(topics.size());
    for (TopicStatus topic : topics) {
      Fields.write(out.text(topic.topic()), topic.options());
      out.varint(topic.partitions().size());
      for (TopicStatus.Stored each : topic.partitions()) {
        out.varint(each.fromSequence())
            .varint(each.toSequence())
            .varint(each.messages())
            .varint(each.bytes());
      }
      out.varint(topic.groups().size());
      topic.groups().forEach((name, group) -> write(out.text(name), group));
    }
  }

  private static void write(ByteWriter out, GroupStatus group) {
    out.varint(group.members()).varint(group.positions().size());
    for (GroupStatus.Position each : group.positions()) {
      out.varint(each.sequence()).varint(each.lag()).varint(each.inHand());
    }
  }

  @Override
  public List<TopicStatus> read(ByteReader in) {
    in.expectVersion(VERSION, "status of topics");
    List<TopicStatus> topics = new ArrayList<>();
    for (int i = in.count(4, "topics"); i > 0; i--) {
      String name = Fields.name(in);
      TopicOptions options = Fields.options(in);
      List<TopicStatus.Stored> partitions = new ArrayList<>();
      for (int j = in.count(4, "partitions"); j > 0; j--) {
        partitions.add(new TopicStatus.Stored(in.varint(), in.varint(), in.varint(), in.varint()));
      }
      SortedMap<String, GroupStatus> groups = new TreeMap<>();
      for (int j = in.count(3, "groups"); j > 0; j--) {
        groups.put(Fields.name(in), group(in));
      }
      topics.add(new TopicStatus(name, options, partitions, groups));
    }
    return topics;
  }

  private static GroupStatus group(ByteReader in) {
    int members = Fields.number(in);
    List<GroupStatus.Position> positions = new ArrayList<>();
    for (int i = in.count(3, "positions"); i > 0; i--) {
      positions.add(new GroupStatus.Position(in.varint(), in.varint(), Fields.number(in)));
    }
    return new GroupStatus(members, positions);
  }
}
