package io.quorate.consensus.store.state;

import static io.quorate.core.codec.ByteWriter.varintBytes;

import io.quorate.consensus.replica.KeyedCommand;
import io.quorate.consensus.replica.LateResultCommand;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * A conditional write: applies the first list of changes if all conditions hold, and otherwise the
 * second. All changes take effect at one index.
 *
 * @param logId the log to which the versions belong, or {@link #ANY_LOG}. The leader checks it
 *     before it appends the command, since replicas of earlier releases ignore it
 * @param evenIfFull see {@code Transaction.evenIfFull}
 */
public record StoreCommand(
    List<KeyCondition> conditions,
    List<StoreMutation> changes,
    List<StoreMutation> otherwise,
    long logId,
    boolean evenIfFull)
    implements LateResultCommand, KeyedCommand {
  public static final long ANY_LOG = -1;

  private static final long OUTAGE_MILLIS = 60_000;
  private static final int VERSION = 1;
  private static final int PUT = 0;
  private static final int PUT_FOR_A_TIME = 1;
  private static final int DELETE = 2;
  private static final int ADD = 3;
  private static final byte[] ADDITION_HEAD = {VERSION, 0, 1, ADD};
  private static final List<KeyCondition.Kind> CONDITIONS = List.of(KeyCondition.Kind.values());

  /**
   * A version byte, then each list, preceded by its count. An element has a kind, the key, and the
   * fields of that kind. A varint follows unless it is 0, and earlier releases ignore it: the
   * identity of the log plus 1, times 2, plus 1 for {@link #evenIfFull}.
   */
  public static final Codec<StoreCommand> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, StoreCommand command) {
          out.int8(VERSION).varint(command.conditions.size());
          for (int i = 0; i < command.conditions.size(); i++) {
            KeyCondition condition = command.conditions.get(i);
            out.int8(condition.kind().ordinal()).block(condition.key());
            if (condition.kind() == KeyCondition.Kind.VERSION) {
              out.varint(condition.version());
            }
          }
          long extras = (command.logId + 1) << 1 | (command.evenIfFull ? 1 : 0);
          // With exactly enough room, a large value is copied once.
          out.ensureRoom(
              bytes(command.changes)
                  + bytes(command.otherwise)
                  + (extras == 0 ? 0 : varintBytes(extras)));
          writeChanges(out, command.changes);
          writeChanges(out, command.otherwise);
          if (extras != 0) {
            out.varint(extras);
          }
        }

        @Override
        public StoreCommand read(ByteReader in) {
          in.expectVersion(VERSION, "store command");
          List<KeyCondition> conditions = readConditions(in);
          List<StoreMutation> changes = readChanges(in);
          List<StoreMutation> otherwise = readChanges(in);
          long extras = readExtras(in);
          return new StoreCommand(
              conditions, changes, otherwise, (extras >>> 1) - 1, (extras & 1) == 1);
        }
      };

  /** Changes nothing, and its condition never holds: no value has the version 0. */
  static final byte[] VOID =
      CODEC.encode(
          new StoreCommand(
              List.of(new KeyCondition(new byte[0], KeyCondition.Kind.VERSION, 0)),
              List.of(),
              List.of()));

  public StoreCommand(
      List<KeyCondition> conditions, List<StoreMutation> changes, List<StoreMutation> otherwise) {
    this(conditions, changes, otherwise, ANY_LOG, false);
  }

  public StoreCommand(
      List<KeyCondition> conditions,
      List<StoreMutation> changes,
      List<StoreMutation> otherwise,
      long logId) {
    this(conditions, changes, otherwise, logId, false);
  }

  /** The state to which {@link #apply} applies a command. */
  interface Target {
    /** Returns the record of {@code key}, or null. */
    StoreRecord get(byte[] key);

    /** Sets {@code key} to the remaining bytes of {@code value}, which are part of the command. */
    void put(byte[] key, ByteReader value, long ttlMillis);

    /** Returns false if {@code key} has no value. */
    boolean delete(byte[] key);

    /** Records that the log has a {@link CounterAddition}. */
    void allowAdditions();
  }

  /** Applies the encoded command {@code in} as the entry {@code index}. Copies no value. */
  static StoreResult apply(ByteReader in, long index, Target target) {
    in.expectVersion(VERSION, "store command");
    boolean held = true;
    for (int count = in.count(2, "conditions"); count > 0; count--) {
      KeyCondition condition = readCondition(in);
      held &= condition.holds(target.get(condition.key()));
    }
    // Both lists are checked first, since a command of a later release must change nothing.
    int changes = in.position();
    skipChanges(in);
    int otherwise = in.position();
    skipChanges(in);
    int from = held ? changes : otherwise;
    in.reset(in.array(), from, in.position() - from);
    int effective = 0;
    OptionalLong counted = OptionalLong.empty();
    for (int count = in.count(2, "changes"); count > 0; count--) {
      int kind = in.uint8();
      byte[] key = in.block();
      if (kind == ADD) {
        target.allowAdditions();
        CounterAddition addition = CounterAddition.read(in);
        counted = CounterAddition.valueOf(target.get(key));
        if (counted.isPresent() && addition.apply(key, counted.getAsLong(), target)) {
          effective++;
        }
      } else if (kind != DELETE) {
        put(key, kind, in, target);
        effective++;
      } else if (target.delete(key)) {
        effective++;
      }
    }
    return new StoreResult(held, index, effective, counted);
  }

  /** Narrows {@code in} to the value for {@code target}, and then continues after the change. */
  private static void put(byte[] key, int kind, ByteReader in, Target target) {
    int length = in.varint(in.remaining(), "value");
    int from = in.skip(length);
    long ttlMillis = kind == PUT ? 0 : in.varint();
    int next = in.position();
    int remaining = in.remaining();
    target.put(key, in.reset(in.array(), from, length), ttlMillis);
    in.reset(in.array(), next, remaining);
  }

  /** Throws if {@link #CODEC} cannot read all of {@code in}. Copies no value. */
  static void check(ByteReader in) {
    in.expectVersion(VERSION, "store command");
    readConditions(in);
    skipChanges(in);
    skipChanges(in);
    readExtras(in);
    in.expectEnd();
  }

  private static long readExtras(ByteReader in) {
    return in.remaining() == 0 ? 0 : in.varint();
  }

  private static void skipChanges(ByteReader in) {
    for (int count = in.count(2, "changes"); count > 0; count--) {
      int kind = readKind(in);
      in.skip(in.varint(in.remaining(), "key"));
      if (kind == ADD) {
        in.skip(CounterAddition.BYTES);
      } else if (kind != DELETE) {
        in.skip(in.varint(in.remaining(), "value"));
      }
      if (kind == PUT_FOR_A_TIME) {
        in.varint();
      }
    }
  }

  private static int readKind(ByteReader in) {
    int kind = in.uint8();
    if (kind > ADD) {
      throw in.malformed("a change of kind " + kind);
    }
    return kind;
  }

  /** Narrows {@code command} to the key of its first condition or change, or to nothing. */
  static void narrowToFirstKey(ByteReader command) {
    command.expectVersion(VERSION, "store command");
    int length = 0;
    long conditions = command.varint();
    if (conditions > 0 || command.varint() > 0) {
      command.int8();
      length = command.varint(command.remaining(), "key");
    }
    command.reset(command.array(), command.skip(length), length);
  }

  /** The key of the counter if the encoded {@code command} is an addition; otherwise null. */
  static byte[] counterOf(byte[] command) {
    // Runs for each command: no conditions, one change, and its kind.
    if (command.length < ADDITION_HEAD.length
        || !Arrays.equals(
            command, 0, ADDITION_HEAD.length, ADDITION_HEAD, 0, ADDITION_HEAD.length)) {
      return null;
    }
    ByteReader in = new ByteReader(command);
    in.skip(ADDITION_HEAD.length);
    return in.block();
  }

  /** Returns the encoded {@code command}, or one that does not hold if it is for another log. */
  public static byte[] forLog(byte[] command, long logId) {
    // Most commands need no decoding: they end with an empty list, and the varint never with 0.
    if (command[command.length - 1] == 0) {
      return command;
    }
    long wanted = CODEC.decode(command).logId;
    return wanted == ANY_LOG || wanted == logId ? command : VOID;
  }

  @Override
  public List<byte[]> writtenKeys() {
    return Stream.concat(changes.stream(), otherwise.stream()).map(StoreMutation::key).toList();
  }

  /**
   * Returns whether this command deletes values only, or renews a value that has a time to live,
   * such as a lock. Such commands must succeed even if there is no room for other commands.
   */
  @Override
  public boolean frees() {
    if (evenIfFull) {
      return true;
    }
    // No stream and no iterator: this runs for every command.
    for (int i = 0; i < changes.size(); i++) {
      StoreMutation change = changes.get(i);
      if (change.value() != null && !renews(change)) {
        return false;
      }
    }
    return otherwise.isEmpty() || otherwise.stream().allMatch(change -> change.value() == null);
  }

  /**
   * A command that takes or renews a lock is awaited while the lock may exist: without the new
   * version, the lock could not be released. Log time stands still in an outage, hence the extra
   * minute.
   */
  @Override
  public long extraNanos() {
    long ttlMillis =
        logId == ANY_LOG || conditions.isEmpty() || changes.isEmpty()
            ? 0
            : changes.get(changes.size() - 1).ttlMillis();
    return ttlMillis == 0 ? 0 : TimeUnit.MILLISECONDS.toNanos(ttlMillis + OUTAGE_MILLIS);
  }

  /** Only the library names a log, so the order of an application's own writes is kept. */
  @Override
  public boolean isOfLease() {
    return logId != ANY_LOG && !evenIfFull && frees();
  }

  @Override
  public boolean isUrgent() {
    return isOfLease() && !changes.isEmpty() && changes.get(0).value() != null;
  }

  private boolean renews(StoreMutation change) {
    return change.ttlMillis() != 0
        && conditions.stream()
            .anyMatch(condition ->
                condition.kind() == KeyCondition.Kind.VERSION
                    && Arrays.equals(condition.key(), change.key()));
  }

  private static List<KeyCondition> readConditions(ByteReader in) {
    int count = in.count(2, "conditions");
    if (count == 0) {
      return List.of();
    }
    List<KeyCondition> conditions = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      conditions.add(readCondition(in));
    }
    return conditions;
  }

  private static KeyCondition readCondition(ByteReader in) {
    int number = in.uint8();
    if (number >= CONDITIONS.size()) {
      throw in.malformed("a condition of kind " + number);
    }
    KeyCondition.Kind kind = CONDITIONS.get(number);
    return new KeyCondition(in.block(), kind, kind == KeyCondition.Kind.VERSION ? in.varint() : 0);
  }

  /** The number of bytes that {@link #writeChanges} writes. */
  private static int bytes(List<StoreMutation> changes) {
    int bytes = varintBytes(changes.size());
    for (int i = 0; i < changes.size(); i++) {
      StoreMutation change = changes.get(i);
      bytes += 1 + blockBytes(change.key().length);
      if (change.value() != null) {
        bytes += change.adds() ? CounterAddition.BYTES : blockBytes(change.value().length);
      }
      bytes += change.ttlMillis() == 0 ? 0 : varintBytes(change.ttlMillis());
    }
    return bytes;
  }

  private static int blockBytes(int length) {
    return varintBytes(length) + length;
  }

  private static void writeChanges(ByteWriter out, List<StoreMutation> changes) {
    out.varint(changes.size());
    // No iterator: it would be allocated for each command.
    for (int i = 0; i < changes.size(); i++) {
      StoreMutation change = changes.get(i);
      boolean delete = change.value() == null;
      int put = change.ttlMillis() == 0 ? PUT : PUT_FOR_A_TIME;
      out.int8(delete ? DELETE : change.adds() ? ADD : put).block(change.key());
      if (change.adds()) {
        out.bytes(change.value());
      } else if (!delete) {
        out.block(change.value());
      }
      if (change.ttlMillis() != 0) {
        out.varint(change.ttlMillis());
      }
    }
  }

  private static List<StoreMutation> readChanges(ByteReader in) {
    int count = in.count(2, "changes");
    List<StoreMutation> changes = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      changes.add(readChange(in));
    }
    return changes;
  }

  private static StoreMutation readChange(ByteReader in) {
    int kind = readKind(in);
    byte[] key = in.block();
    if (kind == ADD) {
      return new StoreMutation(key, in.bytes(CounterAddition.BYTES), 0, true);
    }
    return kind == DELETE
        ? new StoreMutation(key, null, 0)
        : new StoreMutation(key, in.block(), kind == PUT ? 0 : in.varint());
  }
}
