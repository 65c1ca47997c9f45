package io.quorate.parquet;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.apache.parquet.bytes.ByteBufferInputStream;
import org.apache.parquet.column.Dictionary;
import org.apache.parquet.column.values.ValuesReader;
import org.apache.parquet.io.api.Binary;

/** The values of a dictionary-encoded page, which are skipped in whole {@link RunLengthDecoder}. */
final class DictionaryPageReader extends ValuesReader {
  private final Dictionary dictionary;

  /** Stays empty for a page of nulls, which may omit even the bit width. */
  private RunLengthDecoder ids = new RunLengthDecoder(1, ByteBuffer.allocate(0));

  DictionaryPageReader(Dictionary dictionary) {
    this.dictionary = dictionary;
  }

  @Override
  public void initFromPage(int count, ByteBufferInputStream in) throws IOException {
    if (in.available() > 0) {
      int width = in.read();
      ids = new RunLengthDecoder(width, in.slice(in.available()));
    }
  }

  @Override
  public boolean readBoolean() {
    return dictionary.decodeToBoolean(ids.next());
  }

  @Override
  public int readInteger() {
    return dictionary.decodeToInt(ids.next());
  }

  @Override
  public long readLong() {
    return dictionary.decodeToLong(ids.next());
  }

  @Override
  public float readFloat() {
    return dictionary.decodeToFloat(ids.next());
  }

  @Override
  public double readDouble() {
    return dictionary.decodeToDouble(ids.next());
  }

  @Override
  public Binary readBytes() {
    return dictionary.decodeToBinary(ids.next());
  }

  @Override
  public void skip() {
    ids.skip(1);
  }

  @Override
  public void skip(int count) {
    ids.skip(count);
  }
}
