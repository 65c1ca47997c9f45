package io.quorate.core.transport.tcp;

import io.quorate.core.transport.Address;

/**
 * The candidate addresses of one peer: the current one, and another that was suggested. They are
 * tried in turn until one of them leads to the peer. Owned by the loop of the peer's {@link Link}.
 */
final class PeerAddresses {
  /** Null until the peer is found. */
  private Address address;

  /** True if {@link #address} was set explicitly, and not only suggested. */
  private boolean set;

  /** True if suggestions are ignored. */
  private boolean pinned;

  /** Another address suggested for the peer; null if none. */
  private Address suggested;

  /** True if {@link #suggested} is tried next. */
  private boolean suggestedIsNext;

  /** {@code set} says whether {@code address}, which may be null, was set explicitly. */
  PeerAddresses(Address address, boolean set) {
    this.address = address;
    this.set = set;
  }

  /** The address that the peer has; null until it is found. */
  Address address() {
    return address;
  }

  /** Returns whether the address was set explicitly, and not only suggested. */
  boolean isSet() {
    return set;
  }

  /** Sets the peer's address; returns whether it has changed. */
  boolean set(Address moved) {
    set = true;
    pinned = false;
    boolean isOther = !moved.equals(address);
    address = moved;
    return isOther;
  }

  /** Ignores suggestions until the next {@link #set}; returns whether one was dropped. */
  boolean pin() {
    pinned = true;
    boolean hadSuggestion = suggested != null;
    suggested = null;
    return hadSuggestion;
  }

  /** Suggests another address, which is tried next; returns false if it is known or ignored. */
  boolean suggest(Address other) {
    if (pinned || other.equals(address) || other.equals(suggested)) {
      return false;
    }
    if (address == null) {
      address = other;
      return true;
    }
    if (!set && suggested != null) {
      address = suggested;
    }
    suggested = other;
    suggestedIsNext = true;
    return true;
  }

  /** The address to dial now. */
  Address next() {
    return suggested != null && suggestedIsNext ? suggested : address;
  }

  /** Switches to the other address, since the last one did not lead to the peer. */
  void takeTurns() {
    suggestedIsNext = !suggestedIsNext;
  }
}
