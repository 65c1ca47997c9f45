package io.quorate.consensus.topic;

import io.quorate.core.argument.Text;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Commands of one node's broker that enter the log together, and their place in the order in which
 * that node has given them; see {@link Streams}.
 *
 * @param stream the node's broker, a {@linkplain Text#requireName name} unique for ever
 * @param number grows from batch to batch of the stream, from 1
 * @param after a batch of the stream that must have been applied before; 0 if there is none
 */
record TopicCommand(String stream, long number, long after, List<Part> commands) {
  private static final int VERSION = 1;
  private static final int MAX_NAME_BYTES = 64;

  /** A {@link BrokerCommand} as its codec writes it, in a shared array such as a log entry. */
  record Part(byte[] array, int from, int length) {
    /** A command begins with its version and its kind. */
    private static final int HEAD_BYTES = 2;

    Part(byte[] command) {
      this(command, 0, command.length);
    }

    BrokerCommand decode() {
      ByteReader in = new ByteReader(array, from, length);
      BrokerCommand command = BrokerCommand.CODEC.read(in);
      in.expectEnd();
      return command;
    }

    /** As {@link BrokerCommand#mayGrowState}. */
    boolean mayGrowState() {
      return BrokerCommand.mayGrowState(
          Arrays.copyOfRange(array, from, from + Math.min(length, HEAD_BYTES)));
    }
  }

  /**
   * <pre>
   * int8 version 1 | text stream | varint number | varint after | varint commands | block*
   * </pre>
   */
  static final Codec<TopicCommand> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, TopicCommand batch) {
          out.int8(VERSION).text(batch.stream).varint(batch.number).varint(batch.after);
          out.varint(batch.commands.size());
          int bytes = 0;
          for (Part command : batch.commands) {
            bytes += ByteWriter.varintBytes(command.length) + command.length;
          }
          out.ensureRoom(bytes);
          batch.commands.forEach(
              each -> out.varint(each.length).bytes(each.array, each.from, each.length));
        }

        @Override
        public TopicCommand read(ByteReader in) {
          String stream = readStream(in);
          long number = in.varint();
          long after = in.varint();
          int count = in.count(1, "commands");
          List<Part> commands = new ArrayList<>(count);
          for (int i = 0; i < count; i++) {
            int length = in.count(1, "bytes of a command");
            commands.add(new Part(in.array(), in.skip(length), length));
          }
          return new TopicCommand(stream, number, after, commands);
        }
      };

  /** Reads a batch up to its stream, which is enough to tell it from other commands. */
  static String readStream(ByteReader in) {
    in.expectVersion(VERSION, "topic command");
    String stream = in.text(MAX_NAME_BYTES, "stream");
    if (stream.isEmpty() || !Character.isLetterOrDigit(stream.charAt(0))) {
      throw in.malformed("a stream without a name");
    }
    return stream;
  }

  TopicCommand {
    Text.requireName("stream", stream);
    if (number < 1 || after < 0 || after >= number) {
      throw new IllegalArgumentException("batch " + number + " after " + after);
    }
  }
}
