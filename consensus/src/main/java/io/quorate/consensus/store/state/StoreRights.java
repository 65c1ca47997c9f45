package io.quorate.consensus.store.state;

import io.quorate.consensus.replica.InternalKeyCodec;
import io.quorate.core.NodeId;
import io.quorate.core.rights.RequiredRight;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/** The rights that the commands and questions of one store need. Thread-safe. */
public record StoreRights(String group, InternalKeyCodec keys) {
  List<RequiredRight> toApply(NodeId peer, StoreCommand command) {
    List<RequiredRight> needs = new ArrayList<>();
    command.conditions().forEach(each -> needs.addAll(keys.toRead(group, each.key(), true)));
    for (List<StoreMutation> changes : List.of(command.changes(), command.otherwise())) {
      for (StoreMutation change : changes) {
        needs.addAll(keys.toWrite(group, peer, change.key(), Optional.ofNullable(change.value())));
        if (change.adds()) {
          // The result has the counter's value.
          needs.addAll(keys.toRead(group, change.key(), true));
        }
      }
    }
    // Even a command without an effect takes a number of the session that it names.
    return needs.isEmpty() ? List.of(RequiredRight.toWrite(RequiredRight.ALL)) : needs;
  }

  /** The rights to read the keys that {@code filter} selects. */
  public List<RequiredRight> toRead(KeyFilter filter) {
    return keys.toRead(group, filter.bytes(), filter.whole());
  }

  /** The rights to wait in the line for the keys that {@code filter} selects. */
  public List<RequiredRight> toWait(KeyFilter filter) {
    return toRead(filter).stream().map(need -> RequiredRight.toWrite(need.target())).toList();
  }

  /** A range counts as one target only if it ends within the prefix of that target. */
  List<RequiredRight> toRead(ScanRange range) {
    if (range.to() != null && Arrays.compareUnsigned(range.from(), range.to()) >= 0) {
      return List.of();
    }
    byte[] prefix = Arrays.copyOf(range.from(), keys.prefixBytes(range.from()));
    byte[] end = ScanRange.endOf(prefix);
    boolean within =
        end != null && range.to() != null && Arrays.compareUnsigned(range.to(), end) <= 0;
    return keys.toRead(group, within ? prefix : new byte[0], false);
  }
}
