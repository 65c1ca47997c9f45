package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Address;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Encodes a message as {@code int8 version, 1 | int8 type}, followed by the components of its
 * record in their order. Processes are {@code int64}, other numbers {@code varint}, names and
 * addresses {@code text}, and lists as in {@link Lists}.
 */
enum MessageCodec implements Codec<Message> {
  INSTANCE;

  private static final int VERSION = 1;

  @Override
  public void write(ByteWriter out, Message message) {
    out.int8(VERSION);
    if (message instanceof Message.Heartbeat beat) {
      out.int8(1).int64(beat.process());
      Lists.write(out, beat.cursor(), cursor -> writeCursor(out, cursor));
      Lists.write(out, beat.state(), state -> writeState(out, state));
    } else if (message instanceof Message.Orders orders) {
      Lists.write(out.int8(2), orders.page(), page -> writePage(out, page));
      Lists.write(out, orders.sources(), source -> writeSource(out, source));
      Lists.write(out, orders.members(), address -> out.text(address.toString()));
    } else if (message instanceof Message.Leave leave) {
      out.int8(3).int64(leave.process());
    } else if (message instanceof Message.Redirect redirect) {
      out.int8(4).text(redirect.driver().value());
      Lists.write(out, redirect.address(), address -> out.text(address.toString()));
    } else if (message instanceof Message.ReadCatalog read) {
      writeCursor(out.int8(5), read.cursor());
    } else if (message instanceof Message.Page page) {
      writePage(out.int8(6), page);
    } else if (message instanceof Message.ReadManifest read) {
      out.int8(7).text(read.files());
    } else if (message instanceof Message.ReadChunk read) {
      out.int8(8).text(read.files()).varint(read.index()).varint(read.offset());
    } else if (message instanceof Message.Bytes bytes) {
      out.int8(9).block(bytes.value());
    } else if (message instanceof Message.Resolve resolve) {
      out.int8(10).text(resolve.model()).text(resolve.zone());
    } else if (message instanceof Message.Targets found) {
      out.int8(11).bool(found.isComplete());
      Lists.write(out, found.targets(), each -> out.text(each.target()).text(each.zone()));
      Lists.write(out, found.members(), address -> out.text(address.toString()));
    } else {
      throw new AssertionError("unhandled message " + message);
    }
  }

  @Override
  public Message read(ByteReader in) {
    in.expectVersion(VERSION, "message of the model registry");
    try {
      return read(in.uint8(), in);
    } catch (IllegalArgumentException e) {
      throw in.malformed(e.getMessage());
    }
  }

  private static Message read(int type, ByteReader in) {
    Supplier<Address> address = () -> Address.parse(in.text());
    return switch (type) {
      case 1 ->
          new Message.Heartbeat(
              in.int64(),
              Lists.readOptional(in, () -> readCursor(in)),
              Lists.readOptional(in, () -> readState(in)));
      case 2 ->
          new Message.Orders(
              Lists.readOptional(in, () -> readPage(in)),
              Lists.read(in, () -> readSource(in)),
              Lists.read(in, address));
      case 3 -> new Message.Leave(in.int64());
      case 4 -> new Message.Redirect(NodeId.of(in.text()), Lists.readOptional(in, address));
      case 5 -> new Message.ReadCatalog(readCursor(in));
      case 6 -> readPage(in);
      case 7 -> new Message.ReadManifest(in.text());
      case 8 ->
          new Message.ReadChunk(in.text(), in.varint(Integer.MAX_VALUE, "index"), in.varint());
      case 9 -> new Message.Bytes(in.block());
      case 10 -> new Message.Resolve(in.text(), in.text());
      case 11 ->
          new Message.Targets(
              in.bool(),
              Lists.read(in, () -> new Message.Target(in.text(), in.text())),
              Lists.read(in, address));
      default -> throw in.malformed("unknown type " + type);
    };
  }

  private static void writeCursor(ByteWriter out, Message.Cursor cursor) {
    out.int64(cursor.process()).varint(cursor.sequence());
  }

  private static Message.Cursor readCursor(ByteReader in) {
    return new Message.Cursor(in.int64(), in.varint());
  }

  private static void writeSource(ByteWriter out, Message.Source source) {
    out.varint(source.ticket()).text(source.holder().node().value());
    out.text(source.holder().address().toString()).bool(source.isMember());
  }

  private static Message.Source readSource(ByteReader in) {
    return new Message.Source(
        in.varint(),
        new Message.Contact(NodeId.of(in.text()), Address.parse(in.text())),
        in.bool());
  }

  private static void writePage(ByteWriter out, Message.Page page) {
    writeCursor(out, page.next());
    Lists.write(
        out.bool(page.isLast()),
        page.listings(),
        listing -> {
          EntryCodec.INSTANCE.write(out, listing.entry().withoutHistory());
          listing.writeAfterEntry(out);
        });
  }

  private static Message.Page readPage(ByteReader in) {
    return new Message.Page(
        readCursor(in),
        in.bool(),
        Lists.read(in, () -> Listing.readAfter(EntryCodec.INSTANCE.read(in), in)));
  }

  private static void writeState(ByteWriter out, ReplicaState state) {
    out.text(state.zone()).text(state.address().toString()).text(state.target());
    Lists.write(out, state.holds(), out::text);
    Lists.write(
        out,
        state.wants(),
        want -> {
          out.varint(want.ticket()).text(want.files());
          Lists.write(out, want.failed(), node -> out.text(node.value()));
        });
    out.varint(state.models().size());
    state
        .models()
        .forEach(
            (name, model) -> {
              out.text(name).bool(model.served()).text(model.serving());
              out.varint(model.calls().ordinal()).text(model.problem());
              Lists.write(out, model.trials(), trial -> writeTrial(out, trial));
            });
  }

  private static ReplicaState readState(ByteReader in) {
    return new ReplicaState(
        in.text(),
        Address.parse(in.text()),
        in.text(),
        Lists.read(in, in::text),
        Lists.read(
            in,
            () ->
                new ReplicaState.Want(
                    in.varint(), in.text(), Lists.read(in, () -> NodeId.of(in.text())))),
        readModels(in));
  }

  private static SortedMap<String, ReplicaState.OfModel> readModels(ByteReader in) {
    SortedMap<String, ReplicaState.OfModel> models = new TreeMap<>();
    ReplicaState.Calls[] calls = ReplicaState.Calls.values();
    for (int left = in.count(6, "models"); left > 0; left--) {
      models.put(
          in.text(),
          new ReplicaState.OfModel(
              in.bool(),
              in.text(),
              calls[in.varint(calls.length - 1, "calls")],
              in.text(),
              Lists.read(in, () -> readTrial(in))));
    }
    return models;
  }

  private static void writeTrial(ByteWriter out, ReplicaState.OfTrial trial) {
    trial.id().write(out);
    out.varint(trial.stage().ordinal()).text(trial.reason()).bool(trial.active());
    trial.tally().write(out);
    Lists.write(out, trial.crashes(), out::int64);
  }

  private static ReplicaState.OfTrial readTrial(ByteReader in) {
    ReplicaState.Stage[] stages = ReplicaState.Stage.values();
    return new ReplicaState.OfTrial(
        TrialId.read(in),
        stages[in.varint(stages.length - 1, "stage")],
        in.text(),
        in.bool(),
        Tally.read(in),
        Lists.read(in, in::int64));
  }
}
