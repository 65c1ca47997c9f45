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
import java.util.concurrent.CopyOnWriteArrayList;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides what the peers of a node may do, by the name that their handshake has proved.
 *
 * <p>Once rules name the members, every other peer needs a right for each request. Until then,
 * clients may do anything, except that they cannot change the nodes once operators are named.
 * Thread-safe.
 */
public final class PeerAuthorizer {
  private static final Logger log = LoggerFactory.getLogger(PeerAuthorizer.class);
  private static final String OPERATORS = "quorate.operators";

  /** A client repeats a refused request; the log names the refusal once in this time. */
  private static final long REPEAT_NANOS = 10_000_000_000L;

  private static final int MAX_REMEMBERED = 1_024;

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

  /** Returns whether rules name the members, so that clients need grants. */
  public boolean needGrants() {
    return !rules.members().isEmpty();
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
    return members.isEmpty() || peer.equals(self) || AccessRules.names(members, nameOf(peer));
  }

  /** Returns whether {@link #refusal} can object to any request of {@code peer}. Quick. */
  public boolean restricts(NodeId peer) {
    boolean restricted =
        needGrants()
            ? !isMember(peer)
            : !peer.equals(self) && (!rules.operators().isEmpty() || tls && !allowed.isEmpty());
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
    synchronized (loggedNanos) {
      Long lastNanos = loggedNanos.get(key);
      if (lastNanos == null || nowNanos - lastNanos > REPEAT_NANOS) {
        loggedNanos.put(key, nowNanos);
        log.warn("request peer={} target={} outcome=refused", peer, Text.quote(target));
      }
    }
    return nameOf(peer) + " has no right to " + target + " on node " + self;
  }
}
