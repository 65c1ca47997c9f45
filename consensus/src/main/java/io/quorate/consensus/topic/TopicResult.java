package io.quorate.consensus.topic;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import java.util.ArrayList;
import java.util.List;

/** The result of a {@link TopicCommand}. */
sealed interface TopicResult {
  /** Carried out; the outcomes of each command. */
  record Applied(List<List<Outcome>> outcomes) implements TopicResult {}

  /** Not carried out: a batch that must come first has not been applied. */
  record OutOfOrder() implements TopicResult {}

  /** Not carried out: a later batch has been applied. */
  record Superseded() implements TopicResult {}

  /**
   * <pre>
   * int8 version 1 | int8 kind | [varint commands | Outcome.CODEC*]
   * </pre>
   */
  Codec<TopicResult> CODEC =
      new Codec<>() {
        private static final int VERSION = 1;

        @Override
        public void write(ByteWriter out, TopicResult result) {
          out.int8(VERSION);
          switch (result) {
            case Applied(var outcomes) -> {
              out.int8(0).varint(outcomes.size());
              outcomes.forEach(each -> Outcome.CODEC.write(out, each));
            }
            case OutOfOrder _ -> out.int8(1);
            case Superseded _ -> out.int8(2);
          }
        }

        @Override
        public TopicResult read(ByteReader in) {
          in.expectVersion(VERSION, "topic result");
          int kind = in.uint8();
          return switch (kind) {
            case 0 -> new Applied(outcomes(in));
            case 1 -> new OutOfOrder();
            case 2 -> new Superseded();
            default -> throw in.malformed("a topic result of kind " + kind);
          };
        }

        private List<List<Outcome>> outcomes(ByteReader in) {
          int count = in.count(1, "commands");
          List<List<Outcome>> outcomes = new ArrayList<>(count);
          for (int i = 0; i < count; i++) {
            outcomes.add(Outcome.CODEC.read(in));
          }
          return outcomes;
        }
      };
}
