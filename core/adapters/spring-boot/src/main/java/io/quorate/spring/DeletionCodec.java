package io.quorate.spring;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import java.util.Optional;

/** Encodes the values of a compacted topic, in which an empty payload deletes its key. */
record DeletionCodec<T>(Codec<T> values) implements Codec<Optional<T>> {
  DeletionCodec {
    values = EvolvingCodec.forValues(values);
  }

  @Override
  public byte[] encode(Optional<T> value) {
    return value.map(values::encode).orElse(new byte[0]);
  }

  @Override
  public Optional<T> decode(byte[] payload) {
    return payload.length == 0 ? Optional.empty() : Optional.of(values.decode(payload));
  }

  @Override
  public void write(ByteWriter out, Optional<T> value) {
    Codec.BYTES.write(out, encode(value));
  }

  @Override
  public Optional<T> read(ByteReader in) {
    return decode(Codec.BYTES.read(in));
  }
}
