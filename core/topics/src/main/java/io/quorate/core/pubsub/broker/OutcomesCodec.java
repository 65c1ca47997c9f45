package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import java.util.ArrayList;
import java.util.List;

/**
 * The outcomes of one command as bytes: {@code int8 version 1 | varint count | outcome*}.
 *
 * <pre>
 * 0 Done
 * 1 Stored     varint partition | varint sequence | bool duplicate
 * 2 Refused    int8 code | text text
 * 3 Described  Options as in {@link Fields}
 * 4 Subscribed Start as in {@link Fields}, a resume
 * 5 PutBack    varint nextTag
 * 6 PartlyFenced varint count | varint tag*
 * </pre>
 */
public final class OutcomesCodec implements Codec<List<Outcome>> {
  private static final int VERSION = 1;
  private static final int MAX_TEXT_BYTES = 1 << 16;

  @Override
  public void write(ByteWriter out, List<Outcome> outcomes) {
    out.int8(VERSION).varint(outcomes.size());
    for (Outcome outcome : outcomes) {
      switch (outcome) {
        case Outcome.Done() -> out.int8(0);
        case Outcome.Stored(Receipt(int partition, long sequence, boolean duplicate)) ->
            out.int8(1).varint(partition).varint(sequence).bool(duplicate);
        case Outcome.Refused(Refusal refusal) ->
            out.int8(2).int8(refusal.code().ordinal()).text(refusal.text());
        case Outcome.Described(var options) -> Fields.write(out.int8(3), options);
        case Outcome.Subscribed(var places) -> Fields.write(out.int8(4), places);
        case Outcome.PutBack(long nextTag) -> out.int8(5).varint(nextTag);
        case Outcome.PartlyFenced(List<Long> tags) -> {
          out.int8(6).varint(tags.size());
          tags.forEach(out::varint);
        }
      }
    }
  }

  @Override
  public List<Outcome> read(ByteReader in) {
    in.expectVersion(VERSION, "outcomes");
    int count = in.count(1, "outcomes");
    List<Outcome> outcomes = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      outcomes.add(outcome(in));
    }
    return outcomes;
  }

  private static Outcome outcome(ByteReader in) {
    int kind = in.uint8();
    return switch (kind) {
      case 0 -> Outcome.DONE;
      case 1 -> new Outcome.Stored(new Receipt(Fields.number(in), in.varint(), in.bool()));
      case 2 ->
          Outcome.refused(
              Fields.constant(in, Refusal.Code.values()), in.text(MAX_TEXT_BYTES, "reason"));
      case 3 -> new Outcome.Described(Fields.options(in));
      case 4 -> {
        if (Fields.start(in) instanceof StartPosition.Resume places) {
          yield new Outcome.Subscribed(places);
        }
        throw in.malformed("places are expected");
      }
      case 5 -> new Outcome.PutBack(in.varint());
      case 6 -> partlyFenced(in);
      default -> throw in.malformed("no outcome " + kind);
    };
  }

  private static Outcome partlyFenced(ByteReader in) {
    int count = in.count(1, "tags");
    List<Long> tags = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      tags.add(in.varint());
    }
    return new Outcome.PartlyFenced(tags);
  }
}
