package io.quorate.core.rights;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CopyOnWriteArrayList;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides what the peers of a node may do, by the name that their handshake has proved.
 *
 * <p>With TLS, or once rules name the members, every other peer needs a right for each request. If
 * no rules name them, the members are those on which the cluster has agreed. Without a cluster,
 * they are the nodes that the application has named. Without TLS and such rules, peers may do
 * anything, except that they cannot change the nodes once operators are named. Thread-safe.
 */
public final class PeerAuthorizer {
  private static final Logger log = LoggerFactory.getLogger(PeerAuthorizer.class);
  private static final String OPERATORS = "quorate.operators";

  /** A client repeats a refused request; the log names the refusal once in this time. */
  private static final long REPEAT_NANOS = 10_000_000_000L;

  private static final int MAX_REMEMBERED = 1_024;
  private static final int MAX_LOGGED_LENGTH = 300;

  private final NodeId self;
  private final Clock clock;

  /** The operators of the system property and of the application's code. */
  private final CopyOnWriteArrayList<String> allowed = new CopyOnWriteArrayList<>();

  /** The time of each recently logged refusal. Guarded by itself. */
  private final Map<String, Long> loggedNanos =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Long> eldest) {
          return size() > MAX_REMEMBERED;
        }
      };

  private volatile AccessRules rules = AccessRules.NONE;

  /** The nodes at the addresses in this node's settings, and those with an address of their own. */
  private final Set<NodeId> configured = new ConcurrentSkipListSet<>();

  /** The names of the members if there is no cluster. */
  private final Set<String> named = new ConcurrentSkipListSet<>();

  /** Null if this node belongs to no cluster. */
  private volatile Membership membership;

  /** The members on which a cluster has agreed. Thread-safe; its methods must not block. */
  public interface Membership {
    boolean contains(NodeId peer);

    /** Returns false while this node may not know all members, as during its start. */
    boolean isCurrent();
  }

  /** True if certificates prove the names of peers. */
  private final boolean tls;

  /** Creates the rights of a node without rules. */
  public PeerAuthorizer(NodeId self, Clock clock, boolean tls) {
    this.self = self;
    this.clock = clock;
    this.tls = tls;
    allowOperators(Arrays.asList(System.getProperty(OPERATORS, "").split(",")));
  }

  /** The rights on a node. */
  public static PeerAuthorizer of(Environment environment) {
    return environment.shared(
        PeerAuthorizer.class,
        () -> new PeerAuthorizer(environment.self(), environment.clock(), false));
  }

  /** The name that a certificate must have for {@code peer}, and that the rules use. */
  public static String nameOf(NodeId peer) {
    return PeerNames.of(peer);
  }

  /** Adds operators to those of the rules. */
  public void allow(Collection<NodeId> names) {
    names.forEach(name -> allowed.addIfAbsent(name.value()));
  }

  /** As {@link #allow}, for names that may end in {@code *}. Ignores blank names. */
  public void allowOperators(Collection<String> names) {
    names.stream().map(String::strip).filter(name -> !name.isEmpty()).forEach(allowed::addIfAbsent);
  }

  /** Applies {@code next} to all later requests. */
  public void use(AccessRules next) {
    rules = next;
  }

  /** Returns whether peers other than members and operators need grants. */
  public boolean needGrants() {
    return tls || rulesNameMembers();
  }

  /** Returns whether the rules have a line {@code members}. */
  public boolean rulesNameMembers() {
    return !rules.members().isEmpty();
  }

  /** Records a node whose address the application has given. */
  public void configure(NodeId node) {
    if (tls) {
      configured.add(node);
      named.add(nameOf(node));
    }
  }

  /** The nodes that were passed to {@link #configure}. */
  public List<NodeId> configured() {
    return List.copyOf(configured);
  }

  /** Counts the nodes of a component as members, unless rules or a cluster name the members. */
  public void admit(Collection<NodeId> nodes) {
    if (usesNamedMembers()) {
      nodes.forEach(node -> named.add(nameOf(node)));
    }
  }

  /** Returns whether the members are the nodes that the application has named. */
  public boolean usesNamedMembers() {
    return usesNoRules() && membership == null;
  }

  /** Returns whether peers need grants, although no rules name the members. */
  public boolean usesNoRules() {
    return tls && !rulesNameMembers();
  }

  /** Takes the members from a cluster, unless rules name them. */
  public void follow(Membership agreed) {
    membership = agreed;
  }

  /** Returns whether a refused peer may be a member of which this node has not learned yet. */
  public boolean mayLackMembers() {
    Membership agreed = membership;
    return usesNoRules() && agreed != null && !agreed.isCurrent();
  }

  /** Returns whether {@code peer} is named as an operator. Without TLS, only rules and * count. */
  public boolean isOperator(NodeId peer) {
    String name = nameOf(peer);
    return AccessRules.names(rules.operators(), name)
        || (tls ? AccessRules.names(allowed, name) : allowed.contains("*"));
  }

  /** Returns whether {@code peer} may use the services between nodes. */
  public boolean isMember(NodeId peer) {
    List<String> members = rules.members();
    if (peer.equals(self) || (members.isEmpty() && !tls)) {
      return true;
    }
    String name = nameOf(peer);
    if (!members.isEmpty()) {
      return AccessRules.names(members, name);
    }
    Membership agreed = membership;
    if (agreed != null) {
      return agreed.contains(peer);
    }
    return named.contains(name) || name.equals(nameOf(self));
  }

  /** Returns whether {@link #refusal} can object to any request of {@code peer}. Quick. */
  public boolean restricts(NodeId peer) {
    boolean restricted =
        needGrants() ? !isMember(peer) : !peer.equals(self) && !rules.operators().isEmpty();
    return restricted && !isOperator(peer);
  }

  /** Returns whether {@code peer} has the right for {@code need}. */
  public boolean permits(NodeId peer, RequiredRight need) {
    if (!restricts(peer)) {
      return true;
    }
    return needGrants()
        ? rules.grants(nameOf(peer), need)
        : !need.equals(RequiredRight.toWrite(RequiredRight.NODES));
  }

  /** Returns whether {@code peer} is a client that needs a grant for each target. */
  public boolean needsGrants(NodeId peer) {
    return needGrants() && restricts(peer);
  }

  /** Returns whether rules name the consumers of a topic that may match {@code pattern}. */
  public boolean namesConsumers(String pattern) {
    return rules.namesConsumers(pattern);
  }

  /** The rules in force. */
  public AccessRules rules() {
    return rules;
  }

  /** The reason to refuse a request with {@code needs}, which is logged; empty if there is none. */
  public Optional<String> refusal(NodeId peer, Collection<RequiredRight> needs) {
    return needs.stream()
        .filter(need -> !permits(peer, need))
        .findFirst()
        .map(need -> refuse(peer, need.toString()));
  }

  /** The reason to refuse a service that is not open to all; empty if there is none. */
  public String refusal(NodeId peer, String service) {
    return isMember(peer) || rules.grants(nameOf(peer), RequiredRight.toWrite("service/" + service))
        ? ""
        : refuse(peer, "write service/" + service);
  }

  private String refuse(NodeId peer, String target) {
    long nowNanos = clock.monotonicNanos();
    String key = nameOf(peer) + " " + target;
    String remedy = remedy(nameOf(peer), target);
    synchronized (loggedNanos) {
      Long lastNanos = loggedNanos.get(key);
      if (lastNanos == null || nowNanos - lastNanos > REPEAT_NANOS) {
        loggedNanos.put(key, nowNanos);
        log.warn(
            "request peer={} target={} outcome=refused remedy=\"{}\"",
            peer,
            Text.quote(target),
            Text.excerpt(remedy, MAX_LOGGED_LENGTH).replaceAll("\\p{Cntrl}", "?"));
      }
    }
    return nameOf(peer) + " has no right to " + target + " on node " + self + "; " + remedy;
  }

  private String remedy(String name, String right) {
    String grant = "'client " + name + " " + right + "'";
    String member = "'members " + name + "'";
    String line;
    if (!right.contains("/")) {
      line = member + " or 'operators " + name + "'";
    } else {
      line = right.contains(" service/") ? member + " or " + grant : grant;
    }
    return "add "
        + line
        + (rulesNameMembers()
            ? " to the file of rights"
            : " to a file of rights with all 'members'");
  }
}
