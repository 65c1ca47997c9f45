package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Address;
import io.quorate.models.core.RegistryListCodec;
import io.quorate.models.core.RegistryReplicaState;
import io.quorate.models.core.TrialId;
import io.quorate.models.core.TrialTally;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Encodes a message as {@code int8 version, 1 | int8 type}, followed by the components of its
 * record in their order. Processes are {@code int64}, other numbers {@code varint}, names and
 * addresses {@code text}, and lists as in {@link RegistryListCodec}. Replicas of 0.4.0 send their
 * outcomes after the counts of a trial, where they are ignored.
 */
enum RegistryMessageCodec implements Codec<RegistryMessage> {
  INSTANCE;

  private static final int VERSION = 1;

  @Override
  public void write(ByteWriter out, RegistryMessage message) {
    out.int8(VERSION);
    if (message instanceof RegistryMessage.Heartbeat beat) {
      out.int8(1).int64(beat.process());
      RegistryListCodec.write(out, beat.cursor(), cursor -> writeCursor(out, cursor));
      RegistryListCodec.write(out, beat.state(), state -> writeState(out, state));
    } else if (message instanceof RegistryMessage.Orders orders) {
      RegistryListCodec.write(out.int8(2), orders.page(), page -> writePage(out, page));
      RegistryListCodec.write(out, orders.sources(), source -> writeSource(out, source));
      RegistryListCodec.write(out, orders.members(), address -> out.text(address.toString()));
    } else if (message instanceof RegistryMessage.Leave leave) {
      out.int8(3).int64(leave.process());
    } else if (message instanceof RegistryMessage.Redirect redirect) {
      out.int8(4).text(redirect.driver().value());
      RegistryListCodec.write(out, redirect.address(), address -> out.text(address.toString()));
    } else if (message instanceof RegistryMessage.ReadCatalog read) {
      writeCursor(out.int8(5), read.cursor());
    } else if (message instanceof RegistryMessage.Page page) {
      writePage(out.int8(6), page);
    } else if (message instanceof RegistryMessage.ReadManifest read) {
      out.int8(7).text(read.files());
    } else if (message instanceof RegistryMessage.ReadChunk read) {
      out.int8(8).text(read.files()).varint(read.index()).varint(read.offset());
    } else if (message instanceof RegistryMessage.Bytes bytes) {
      out.int8(9).block(bytes.value());
    } else if (message instanceof RegistryMessage.Resolve resolve) {
      out.int8(10).text(resolve.model()).text(resolve.zone());
    } else if (message instanceof RegistryMessage.Targets found) {
      out.int8(11).bool(found.isComplete());
      RegistryListCodec.write(
          out, found.targets(), each -> out.text(each.target()).text(each.zone()));
      RegistryListCodec.write(out, found.members(), address -> out.text(address.toString()));
    } else if (message instanceof RegistryMessage.Outcomes upload) {
      upload.trial().write(out.int8(12).text(upload.name()));
      out.int64(upload.sender()).varint(upload.sequence()).varint(upload.wallSeconds());
      OutcomeTallyCodec.write(out, upload.tally());
    } else if (message instanceof RegistryMessage.Stored) {
      out.int8(13);
    } else {
      throw new AssertionError("unhandled message " + message);
    }
  }

  @Override
  public RegistryMessage read(ByteReader in) {
    in.expectVersion(VERSION, "message of the model registry");
    try {
      return read(in.uint8(), in);
    } catch (IllegalArgumentException e) {
      throw in.malformed(e.getMessage());
    }
  }

  private static RegistryMessage read(int type, ByteReader in) {
    Supplier<Address> address = () -> Address.parse(in.text());
    return switch (type) {
      case 1 ->
          new RegistryMessage.Heartbeat(
              in.int64(),
              RegistryListCodec.readOptional(in, () -> readCursor(in)),
              RegistryListCodec.readOptional(in, () -> readState(in)));
      case 2 ->
          new RegistryMessage.Orders(
              RegistryListCodec.readOptional(in, () -> readPage(in)),
              RegistryListCodec.read(in, () -> readSource(in)),
              RegistryListCodec.read(in, address));
      case 3 -> new RegistryMessage.Leave(in.int64());
      case 4 ->
          new RegistryMessage.Redirect(
              NodeId.of(in.text()), RegistryListCodec.readOptional(in, address));
      case 5 -> new RegistryMessage.ReadCatalog(readCursor(in));
      case 6 -> readPage(in);
      case 7 -> new RegistryMessage.ReadManifest(in.text());
      case 8 ->
          new RegistryMessage.ReadChunk(
              in.text(), in.varint(Integer.MAX_VALUE, "index"), in.varint());
      case 9 -> new RegistryMessage.Bytes(in.block());
      case 10 -> new RegistryMessage.Resolve(in.text(), in.text());
      case 11 ->
          new RegistryMessage.Targets(
              in.bool(),
              RegistryListCodec.read(in, () -> new RegistryMessage.Target(in.text(), in.text())),
              RegistryListCodec.read(in, address));
      case 12 -> readOutcomes(in);
      case 13 -> new RegistryMessage.Stored();
      default -> throw in.malformed("unknown type " + type);
    };
  }

  private static RegistryMessage.Outcomes readOutcomes(ByteReader in) {
    String name = in.text();
    TrialId trial = TrialId.read(in);
    // These names become a key.
    ModelNameValidator.check(name, trial.version());
    return new RegistryMessage.Outcomes(
        name, trial, in.int64(), in.varint(), in.varint(), OutcomeTallyCodec.read(in));
  }

  private static void writeCursor(ByteWriter out, RegistryMessage.Cursor cursor) {
    out.int64(cursor.process()).varint(cursor.sequence());
  }

  private static RegistryMessage.Cursor readCursor(ByteReader in) {
    return new RegistryMessage.Cursor(in.int64(), in.varint());
  }

  private static void writeSource(ByteWriter out, RegistryMessage.Source source) {
    out.varint(source.ticket()).text(source.holder().node().value());
    out.text(source.holder().address().toString()).bool(source.isMember());
  }

  private static RegistryMessage.Source readSource(ByteReader in) {
    return new RegistryMessage.Source(
        in.varint(),
        new RegistryMessage.Contact(NodeId.of(in.text()), Address.parse(in.text())),
        in.bool());
  }

  private static void writePage(ByteWriter out, RegistryMessage.Page page) {
    writeCursor(out, page.next());
    RegistryListCodec.write(
        out.bool(page.isLast()),
        page.listings(),
        listing -> {
          ModelEntryCodec.INSTANCE.write(out, listing.entry().withoutHistory());
          listing.writeAfterEntry(out);
        });
  }

  private static RegistryMessage.Page readPage(ByteReader in) {
    return new RegistryMessage.Page(
        readCursor(in),
        in.bool(),
        RegistryListCodec.read(
            in, () -> ModelListing.readAfter(ModelEntryCodec.INSTANCE.read(in), in)));
  }

  private static void writeState(ByteWriter out, RegistryReplicaState state) {
    out.text(state.zone()).text(state.address().toString()).text(state.target());
    RegistryListCodec.write(out, state.holds(), out::text);
    RegistryListCodec.write(
        out,
        state.wants(),
        want -> {
          out.varint(want.ticket()).text(want.files());
          RegistryListCodec.write(out, want.failed(), node -> out.text(node.value()));
        });
    out.varint(state.models().size());
    state
        .models()
        .forEach((name, model) -> {
          out.text(name).bool(model.served()).text(model.serving());
          out.varint(model.calls().ordinal()).text(model.problem());
          RegistryListCodec.write(out, model.trials(), trial -> writeTrial(out, trial));
        });
  }

  private static RegistryReplicaState readState(ByteReader in) {
    return new RegistryReplicaState(
        in.text(),
        Address.parse(in.text()),
        in.text(),
        RegistryListCodec.read(in, in::text),
        RegistryListCodec.read(
            in,
            () ->
                new RegistryReplicaState.Want(
                    in.varint(),
                    in.text(),
                    RegistryListCodec.read(in, () -> NodeId.of(in.text())))),
        readModels(in));
  }

  private static SortedMap<String, RegistryReplicaState.OfModel> readModels(ByteReader in) {
    SortedMap<String, RegistryReplicaState.OfModel> models = new TreeMap<>();
    RegistryReplicaState.Calls[] calls = RegistryReplicaState.Calls.values();
    for (int left = in.count(6, "models"); left > 0; left--) {
      models.put(
          in.text(),
          new RegistryReplicaState.OfModel(
              in.bool(),
              in.text(),
              calls[in.varint(calls.length - 1, "calls")],
              in.text(),
              RegistryListCodec.read(in, () -> readTrial(in))));
    }
    return models;
  }

  private static void writeTrial(ByteWriter out, RegistryReplicaState.OfTrial trial) {
    trial.id().write(out);
    out.varint(trial.stage().ordinal()).text(trial.reason()).bool(trial.active());
    RegistryListCodec.write(out, trial.tally().toNumbers(), out::varint);
    RegistryListCodec.write(out, trial.crashes(), out::int64);
  }

  private static RegistryReplicaState.OfTrial readTrial(ByteReader in) {
    RegistryReplicaState.Stage[] stages = RegistryReplicaState.Stage.values();
    TrialId id = TrialId.read(in);
    RegistryReplicaState.Stage stage = stages[in.varint(stages.length - 1, "stage")];
    String reason = in.text();
    boolean isActive = in.bool();
    List<Long> numbers = RegistryListCodec.read(in, in::varint);
    return new RegistryReplicaState.OfTrial(
        id,
        stage,
        reason,
        isActive,
        TrialTally.ofNumbers(numbers),
        RegistryListCodec.read(in, in::int64));
  }
}
