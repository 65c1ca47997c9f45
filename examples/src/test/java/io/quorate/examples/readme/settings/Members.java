package io.quorate.examples.readme.settings;

import io.quorate.core.membership.Membership;
import io.quorate.core.membership.MembershipOptions;
import io.quorate.core.membership.View;
import io.quorate.core.transport.Address;
import java.util.Collection;
import java.util.List;

/** A node that balances over those who serve. */
@SuppressWarnings("this-escape") // The fields use only the superclass, which is complete.
public abstract class Members extends Profiles {
  protected final byte[] sharedKey = new byte[32];
  protected final Address ownAddress = new Address("127.0.0.1", 0);
  private final Membership first =
      Membership.open(peer(n2), MembershipOptions.of("search", ownAddress).withKey(sharedKey));
  protected final Address seed = first.view().members().iterator().next().address();
  protected final Balancer balancer = new Balancer();

  /** Sends requests to those it was given last. */
  public static final class Balancer {
    private List<?> members = List.of();

    /** From now on these. */
    public void set(Collection<?> members) {
      this.members = List.copyOf(members);
    }

    /** Those it has. */
    public List<?> members() {
      return members;
    }
  }

  protected List<?> serving(View view) {
    return List.copyOf(view.members());
  }
}
