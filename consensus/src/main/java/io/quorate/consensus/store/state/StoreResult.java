package io.quorate.consensus.store.state;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.OptionalLong;

/**
 * The result of a command.
 *
 * @param held whether all conditions held
 * @param version the index it was applied at: the version of what it wrote or deleted
 * @param effective how many changes changed anything; deleting what is absent does not
 * @param counted the value that a {@link CounterAddition} has found; empty for other commands, and
 *     if the value is no number
 */
public record StoreResult(boolean held, long version, int effective, OptionalLong counted) {
  /** {@code bool held | varint version | varint effective}, then 8 bytes if there is a count. */
  public static final Codec<StoreResult> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, StoreResult result) {
          out.bool(result.held).varint(result.version).varint(result.effective);
          if (result.counted.isPresent()) {
            out.int64(result.counted.getAsLong());
          }
        }

        @Override
        public StoreResult read(ByteReader in) {
          return new StoreResult(
              in.bool(),
              in.varint(),
              in.varint(Integer.MAX_VALUE, "effective changes"),
              in.remaining() == 0 ? OptionalLong.empty() : OptionalLong.of(in.int64()));
        }
      };

  public StoreResult(boolean held, long version, int effective) {
    this(held, version, effective, OptionalLong.empty());
  }
}
