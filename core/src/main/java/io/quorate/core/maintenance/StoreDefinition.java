package io.quorate.core.maintenance;

import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.list;

import io.quorate.core.catalog.Spec;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.List;

/**
 * The facts with which a restore creates a store that no application has opened.
 *
 * <pre>
 * int8 version 1 | bool consensus | text format | varint count | text directory*
 *   | varint count | text value* | text name of the options | block options
 * </pre>
 *
 * @param optionsName the agreed value from which the store's provider reads {@code options}
 */
public record StoreDefinition(Spec spec, String optionsName, byte[] options) {
  private static final int VERSION = 1;
  private static final Codec<List<String>> NAMES = list("names", 1, TEXT);

  public byte[] encode() {
    ByteWriter out =
        new ByteWriter().int8(VERSION).bool(spec.data() == Spec.Data.CONSENSUS).text(spec.format());
    NAMES.write(out, spec.directories());
    NAMES.write(out, spec.values());
    return out.text(optionsName).block(options).toByteArray();
  }

  public static StoreDefinition decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "definition of a store");
    Spec spec =
        new Spec(
            in.bool() ? Spec.Data.CONSENSUS : Spec.Data.LOCAL,
            in.text(),
            NAMES.read(in),
            NAMES.read(in));
    return new StoreDefinition(spec, in.text(), in.block());
  }
}
