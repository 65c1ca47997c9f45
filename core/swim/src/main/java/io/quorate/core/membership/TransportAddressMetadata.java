package io.quorate.core.membership;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Transport;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Stores the address of a member's transport in the member's metadata, because the metadata can be
 * extended. The entry is hidden from users.
 */
final class TransportAddressMetadata {
  static final String NAME = "quorate.transport";

  private TransportAddressMetadata() {}

  /** Returns {@code metadata} with the address, if there is room for it. */
  static SortedMap<String, String> in(SortedMap<String, String> metadata, Address address) {
    TreeMap<String, String> noted = new TreeMap<>(metadata);
    noted.put(NAME, address.toString());
    try {
      return Member.checked(noted);
    } catch (IllegalArgumentException e) {
      // The user's own entry has priority: the user then sets the transport's addresses too.
      return metadata;
    }
  }

  static Member without(Member member) {
    if (!member.metadata().containsKey(NAME)) {
      return member;
    }
    TreeMap<String, String> rest = new TreeMap<>(member.metadata());
    rest.remove(NAME);
    return new Member(
        member.id(), member.address(), member.incarnation(), member.boot(), member.state(), rest);
  }

  static SortedMap<NodeId, Member> without(SortedMap<NodeId, Member> members) {
    TreeMap<NodeId, Member> plain = new TreeMap<>(members);
    plain.replaceAll((id, member) -> without(member));
    return Collections.unmodifiableSortedMap(plain);
  }

  /** Passes the address in {@code member}'s metadata to {@code transport}. */
  static void heed(Member member, Transport transport) {
    String address = member.metadata().get(NAME);
    if (address == null || member.id().equals(transport.self())) {
      return;
    }
    try {
      transport.suggestPeer(member.id(), Address.parse(address));
    } catch (IllegalArgumentException e) {
      SwimMembership.log.warn(
          "member sent an invalid transport address member={} address={}", member.id(), address);
    }
  }
}
