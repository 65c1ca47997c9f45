package io.quorate.replication.data;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/** Converts text in UTF-16, as spreadsheets and PowerShell save it, to UTF-8. */
final class Utf16Input extends InputStream {
  private final Reader text;
  private final char[] buffer = new char[1 << 13];
  private ByteArrayInputStream converted = new ByteArrayInputStream(new byte[0]);

  /** Closing this closes {@code in}. */
  Utf16Input(InputStream in, Charset charset) {
    text = new InputStreamReader(in, charset.newDecoder());
  }

  /**
   * Recognizes UTF-16 by its byte-order mark, or by zeros in every other byte. Resets {@code in},
   * which must support marks.
   */
  static Optional<Charset> charsetOf(InputStream in) throws IOException {
    in.mark(FileKindDetector.BYTES);
    byte[] head = in.readNBytes(FileKindDetector.BYTES);
    in.reset();
    int[] zeros = new int[2];
    for (int i = 0; i < head.length; i++) {
      zeros[i % 2] += head[i] == 0 ? 1 : 0;
    }
    int mark = head.length < 2 ? 0 : (head[0] & 0xff) << 8 | head[1] & 0xff;
    if (mark == 0xfeff || (zeros[0] > head.length / 4 && zeros[1] == 0)) {
      return Optional.of(StandardCharsets.UTF_16BE);
    }
    boolean isUtf32 = head.length > 3 && head[2] == 0 && head[3] == 0;
    return (mark == 0xfffe && !isUtf32) || (zeros[1] > head.length / 4 && zeros[0] == 0)
        ? Optional.of(StandardCharsets.UTF_16LE)
        : Optional.empty();
  }

  @Override
  public int read() throws IOException {
    return pending().read();
  }

  @Override
  public int read(byte[] target, int from, int length) throws IOException {
    return length == 0 ? 0 : pending().read(target, from, length);
  }

  /** The next converted bytes; none at the end of the text. */
  private InputStream pending() throws IOException {
    try {
      // The decoder never splits a surrogate pair between two reads.
      int count = converted.available() > 0 ? 0 : text.read(buffer);
      if (count > 0) {
        converted =
            new ByteArrayInputStream(new String(buffer, 0, count).getBytes(StandardCharsets.UTF_8));
      }
      return converted;
    } catch (CharacterCodingException e) {
      throw new IOException("damaged text in UTF-16: save the file again, in UTF-8", e);
    }
  }

  @Override
  public void close() throws IOException {
    text.close();
  }
}
