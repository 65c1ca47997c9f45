package io.quorate.consensus.catalog;

import static io.quorate.core.codec.format.Formats.BLOCK;
import static io.quorate.core.codec.format.Formats.NODE;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.field;
import static io.quorate.core.codec.format.Formats.list;
import static io.quorate.core.codec.format.Formats.mapped;
import static io.quorate.core.codec.format.Formats.oneOf;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.versioned;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;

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
  private static final Codec<Phase> PHASE =
      oneOf(
          "phase",
          List.of(
              Phase.CREATING,
              Phase.ACTIVE,
              Phase.SUCCEEDED,
              Phase.FAILED,
              Phase.DROPPING,
              Phase.DROPPED));

  private static final Codec<Spec.Data> DATA =
      oneOf("data", List.of(Spec.Data.NONE, Spec.Data.CONSENSUS, Spec.Data.LOCAL));

  private static final Codec<List<String>> TEXTS = list("texts", 1, TEXT);

  private static final Codec<Spec> SPEC = record(lookup(), Spec.class, DATA, TEXT, TEXTS, TEXTS);
  private static final Codec<ComponentId> COMPONENT =
      mapped(TEXT, ComponentId::parse, ComponentId::toString);
  private static final Codec<Optional<String>> LOSS =
      field(
          (out, loss) -> out.bool(loss.isPresent()).text(loss.orElse("")),
          in -> {
            boolean lost = in.bool();
            return Optional.of(in.text()).filter(_ -> lost);
          });

  static final Codec<Catalog.Entry> ENTRY =
      versioned(VERSION, "catalog entry", field(CatalogCodec::writeEntry, CatalogCodec::readEntry));

  static final Codec<JobRecord> JOB =
      versioned(VERSION, "job record", record(lookup(), JobRecord.class, PHASE, BLOCK));

  static final Codec<RemovalReceipt> RECEIPT =
      versioned(VERSION, "receipt", record(lookup(), RemovalReceipt.class, NODE, COMPONENT, LOSS));

  private CatalogCodec() {}

  private static void writeEntry(ByteWriter out, Catalog.Entry entry) {
    PHASE.write(out.varint(entry.generation()), entry.phase());
    SPEC.write(out, entry.spec());
    writeList(out, entry.holders());
  }

  private static Catalog.Entry readEntry(ByteReader in) {
    long generation = in.varint();
    Phase phase = PHASE.read(in);
    try {
      return new Catalog.Entry(generation, SPEC.read(in), phase, new TreeSet<>(readNodes(in)));
    } catch (IllegalArgumentException e) {
      throw in.malformed(e.getMessage());
    }
  }

  static void writeList(ByteWriter out, Collection<?> items) {
    out.varint(items.size());
    items.forEach(item -> out.text(item.toString()));
  }

  static List<NodeId> readNodes(ByteReader in) {
    return TEXTS.read(in).stream().map(NodeId::of).toList();
  }
}
