package io.quorate.consensus.catalog;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * The stored forms of the catalog. Each begins with the version byte 1. A list is a count (varint),
 * followed by texts.
 *
 * <pre>
 * entry     varint generation | int8 phase | int8 data | text format
 *           | list directories | list values | list holders
 * job       int8 phase | block detail
 * receipt   text node | text component | bool lost | text reason
 * </pre>
 */
final class CatalogCodec {
  private static final int VERSION = 1;

  /** The position in this list is the stored number, as in {@link #DATA}. */
  private static final List<Phase> PHASES =
      List.of(
          Phase.CREATING,
          Phase.ACTIVE,
          Phase.SUCCEEDED,
          Phase.FAILED,
          Phase.DROPPING,
          Phase.DROPPED);

  private static final List<Spec.Data> DATA =
      List.of(Spec.Data.NONE, Spec.Data.CONSENSUS, Spec.Data.LOCAL);

  static final Codec<Catalog.Entry> ENTRY =
      versioned("catalog entry", CatalogCodec::writeEntry, CatalogCodec::readEntry);

  static final Codec<JobRecord> JOB =
      versioned(
          "job record",
          (out, job) -> out.int8(PHASES.indexOf(job.phase())).block(job.detail()),
          in -> new JobRecord(readConstant(in, PHASES), in.block()));

  static final Codec<RemovalReceipt> RECEIPT =
      versioned("receipt", CatalogCodec::writeReceipt, CatalogCodec::readReceipt);

  private CatalogCodec() {}

  private static <T> Codec<T> versioned(
      String name, BiConsumer<ByteWriter, T> writer, Function<ByteReader, T> reader) {
    return new Codec<>() {
      @Override
      public void write(ByteWriter out, T value) {
        writer.accept(out.int8(VERSION), value);
      }

      @Override
      public T read(ByteReader in) {
        in.expectVersion(VERSION, name);
        try {
          return reader.apply(in);
        } catch (IllegalArgumentException e) {
          throw in.malformed(e.getMessage());
        }
      }
    };
  }

  private static void writeEntry(ByteWriter out, Catalog.Entry entry) {
    Spec spec = entry.spec();
    out.varint(entry.generation()).int8(PHASES.indexOf(entry.phase()));
    out.int8(DATA.indexOf(spec.data())).text(spec.format());
    writeList(out, spec.directories());
    writeList(out, spec.values());
    writeList(out, entry.holders());
  }

  private static Catalog.Entry readEntry(ByteReader in) {
    long generation = in.varint();
    Phase phase = readConstant(in, PHASES);
    Spec spec = new Spec(readConstant(in, DATA), in.text(), readList(in), readList(in));
    return new Catalog.Entry(generation, spec, phase, new TreeSet<>(readNodes(in)));
  }

  private static void writeReceipt(ByteWriter out, RemovalReceipt receipt) {
    out.text(receipt.node().value()).text(receipt.component().toString());
    out.bool(receipt.loss().isPresent()).text(receipt.loss().orElse(""));
  }

  private static RemovalReceipt readReceipt(ByteReader in) {
    NodeId node = NodeId.of(in.text());
    ComponentId component = ComponentId.parse(in.text());
    boolean lost = in.bool();
    return new RemovalReceipt(node, component, Optional.of(in.text()).filter(reason -> lost));
  }

  private static <E> E readConstant(ByteReader in, List<E> constants) {
    int number = in.uint8();
    if (number >= constants.size()) {
      throw in.malformed("constant " + number + " is not one of " + constants);
    }
    return constants.get(number);
  }

  static void writeList(ByteWriter out, Collection<?> items) {
    out.varint(items.size());
    items.forEach(item -> out.text(item.toString()));
  }

  private static List<String> readList(ByteReader in) {
    List<String> items = new ArrayList<>();
    for (int count = in.count(1, "texts"); count > 0; count--) {
      items.add(in.text());
    }
    return items;
  }

  static List<NodeId> readNodes(ByteReader in) {
    return readList(in).stream().map(NodeId::of).toList();
  }
}
