package io.quorate.models;

import static io.quorate.core.codec.format.Formats.BLOCK;
import static io.quorate.core.codec.format.Formats.BOOL;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.NODE;
import static io.quorate.core.codec.format.Formats.NODES;
import static io.quorate.core.codec.format.Formats.TEXT;
import static io.quorate.core.codec.format.Formats.VARINT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.field;
import static io.quorate.core.codec.format.Formats.list;
import static io.quorate.core.codec.format.Formats.mapped;
import static io.quorate.core.codec.format.Formats.oneOf;
import static io.quorate.core.codec.format.Formats.optional;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.sortedMap;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.format.Formats;
import io.quorate.core.transport.Address;
import io.quorate.models.RegistryMessage.Contact;
import io.quorate.models.RegistryMessage.Cursor;
import io.quorate.models.RegistryMessage.Outcomes;
import io.quorate.models.RegistryMessage.Page;
import io.quorate.models.RegistryMessage.Source;
import io.quorate.models.RegistryMessage.Target;
import io.quorate.models.core.OutcomeTally;
import io.quorate.models.core.RegistryReplicaState;
import io.quorate.models.core.RegistryReplicaState.Calls;
import io.quorate.models.core.RegistryReplicaState.OfModel;
import io.quorate.models.core.RegistryReplicaState.OfTrial;
import io.quorate.models.core.RegistryReplicaState.Stage;
import io.quorate.models.core.RegistryReplicaState.Want;
import io.quorate.models.core.TrialId;
import io.quorate.models.core.TrialTally;
import java.util.List;

/**
 * Encodes a message as {@code int8 version, 1 | int8 type}, followed by the components of its
 * record in their order. Processes are {@code int64}, other numbers {@code varint}, names and
 * addresses {@code text}, and lists as in {@link Formats#list}. Replicas of 0.4.0 send their
 * outcomes after the counts of a trial, where only their presence is noted.
 */
enum RegistryMessageCodec implements Codec<RegistryMessage> {
  INSTANCE;

  private static final Codec<Address> ADDRESS = mapped(TEXT, Address::parse, Address::toString);
  private static final Codec<RegistryMessage> FORMAT = describeMessages();

  @Override
  public void write(ByteWriter out, RegistryMessage message) {
    FORMAT.write(out, message);
  }

  @Override
  public RegistryMessage read(ByteReader in) {
    try {
      RegistryMessage message = FORMAT.read(in);
      if (message instanceof Outcomes upload) {
        // These names become a key.
        ModelNameValidator.check(upload.name(), upload.trial().version());
      }
      return message;
    } catch (IllegalArgumentException e) {
      throw in.malformed(e.getMessage());
    }
  }

  private static Codec<RegistryMessage> describeMessages() {
    Codec<Cursor> cursor = record(lookup(), Cursor.class, INT64, VARLONG);
    Codec<Contact> contact = record(lookup(), Contact.class, NODE, ADDRESS);
    Codec<Source> source = record(lookup(), Source.class, VARLONG, contact, BOOL);
    Codec<Target> target = record(lookup(), Target.class, TEXT, TEXT);
    Codec<List<Address>> members = list("members", 1, ADDRESS);
    Codec<ModelListing> listing =
        field(
            (out, model) -> {
              ModelEntryCodec.INSTANCE.write(out, model.entry().withoutHistory());
              model.writeAfterEntry(out);
            },
            in -> ModelListing.readAfter(ModelEntryCodec.INSTANCE.read(in), in));
    Codec<Page> page = record(lookup(), Page.class, cursor, BOOL, list("listings", 1, listing));
    Codec<OutcomeTally> tally = OutcomeTallyCodec.FORMAT;
    return Formats.<RegistryMessage>messages(lookup(), 1, "message of the model registry")
        .kind(
            1, RegistryMessage.Heartbeat.class, INT64, optional(cursor), optional(describeState()))
        .kind(2, RegistryMessage.Orders.class, optional(page), list("sources", 1, source), members)
        .kind(3, RegistryMessage.Leave.class, INT64)
        .kind(4, RegistryMessage.Redirect.class, NODE, optional(ADDRESS))
        .kind(5, RegistryMessage.ReadCatalog.class, cursor)
        .kindAs(6, Page.class, page)
        .kind(7, RegistryMessage.ReadManifest.class, TEXT)
        .kind(8, RegistryMessage.ReadChunk.class, TEXT, VARINT, VARLONG)
        .kind(9, RegistryMessage.Bytes.class, BLOCK)
        .kind(10, RegistryMessage.Resolve.class, TEXT, TEXT)
        .kind(11, RegistryMessage.Targets.class, BOOL, list("targets", 1, target), members)
        .kind(12, Outcomes.class, TEXT, TrialId.FORMAT, INT64, VARLONG, VARLONG, tally)
        .kind(13, RegistryMessage.Stored.class)
        .kind(14, RegistryMessage.FindOutcomes.class, TEXT, TrialId.FORMAT)
        .kind(15, RegistryMessage.Found.class, BOOL);
  }

  private static Codec<RegistryReplicaState> describeState() {
    Codec<Stage> stage = oneOf("stage", List.of(Stage.values()));
    Codec<Calls> calls = oneOf("calls", List.of(Calls.values()));
    Codec<TrialTally> tally =
        mapped(list("counts", 1, VARLONG), TrialTally::ofNumbers, TrialTally::toNumbers);
    Codec<List<Long>> crashes = list("crashes", 1, INT64);
    Codec<OfTrial> trial =
        record(lookup(), OfTrial.class, TrialId.FORMAT, stage, TEXT, BOOL, tally, crashes);
    Codec<OfModel> model =
        record(lookup(), OfModel.class, BOOL, TEXT, calls, TEXT, list("trials", 1, trial));
    Codec<?> holds = list("holds", 1, TEXT);
    Codec<?> wants = list("wants", 1, record(lookup(), Want.class, VARLONG, TEXT, NODES));
    Codec<?> models = sortedMap("models", 6, TEXT, model);
    return record(lookup(), RegistryReplicaState.class, TEXT, ADDRESS, TEXT, holds, wants, models);
  }
}
