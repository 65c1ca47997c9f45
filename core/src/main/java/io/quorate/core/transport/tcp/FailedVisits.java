package io.quorate.core.transport.tcp;

import io.quorate.core.transport.Address;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Collectors;

/** The addresses at which no node was found recently, and the reasons. Thread-safe. */
final class FailedVisits {
  /** Keeps the message short enough to read. */
  private static final int MAX_REMEMBERED = 4;

  private final Map<Address, String> reasons =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<Address, String> eldest) {
          return size() > MAX_REMEMBERED;
        }
      };

  synchronized void failed(Address place, String reason) {
    reasons.remove(place);
    reasons.put(place, reason);
  }

  synchronized void found(Address place) {
    reasons.remove(place);
  }

  /** The addresses with their reasons; empty if all visits succeeded. */
  synchronized String list() {
    return reasons.entrySet().stream()
        .map(each -> each.getKey() + " (" + each.getValue() + ")")
        .collect(Collectors.joining(", "));
  }

  /** The end of a message about a node that was not found; empty if all visits succeeded. */
  synchronized String text() {
    return reasons.isEmpty() ? "" : "; no node at " + list();
  }
}
