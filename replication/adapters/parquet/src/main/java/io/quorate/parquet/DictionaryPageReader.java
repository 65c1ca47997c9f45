package io.quorate.parquet;

import org.apache.parquet.column.Dictionary;
import org.apache.parquet.column.values.ValuesReader;
import org.apache.parquet.io.api.Binary;

/** The binary values or booleans of a dictionary-encoded page, which are skipped in whole runs. */
final class DictionaryPageReader extends ValuesReader {
  private final Dictionary dictionary;

  private final RunLengthDecoder ids;

  DictionaryPageReader(Dictionary dictionary, RunLengthDecoder ids) {
    this.dictionary = dictionary;
    this.ids = ids;
  }

  @Override
  public boolean readBoolean() {
    return dictionary.decodeToBoolean(ids.next());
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
