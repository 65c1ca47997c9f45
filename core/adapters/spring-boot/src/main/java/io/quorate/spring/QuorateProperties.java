package io.quorate.spring;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The settings of this node and its cluster in {@code application.yaml}. Without any settings the
 * application is a cluster of one.
 *
 * @param node the name of this node, one of the members; the host name by default
 * @param cluster the name of the cluster; nodes of other clusters are refused
 * @param directory the directory for this node's files; exclusive to this node, and the same after
 *     each restart
 * @param listen HOST:PORT for connections from other nodes; by default the member's literal
 *     address, or all addresses with its port
 * @param members HOST:PORT of each node of the cluster, by name
 * @param insecure whether to allow connections to other machines without TLS
 * @param tls PEM files for mutual TLS between the nodes
 * @param balancers the replicas of each service, by the name of the service
 */
@ConfigurationProperties("quorate")
public record QuorateProperties(
    String node,
    @DefaultValue("quorate") String cluster,
    @DefaultValue("quorate-data") String directory,
    String listen,
    @DefaultValue Map<String, String> members,
    @DefaultValue("false") boolean insecure,
    Tls tls,
    @DefaultValue Map<String, Replicas> balancers) {
  private static final String ALONE = "local";

  /** Treats empty values, which placeholders such as {@code ${NODE:}} yield, as missing. */
  public QuorateProperties {
    // The command line reads addresses from the variable QUORATE_NODE.
    node = node == null || node.isBlank() || node.contains(":") ? null : node;
    listen = listen == null || listen.isBlank() ? null : listen;
    members = SettingsChecker.withoutAliases(members);
    balancers = SettingsChecker.withoutAliases(balancers);
    if (insecure && tls != null) {
      throw new IllegalArgumentException(
          "quorate.insecure is true, which would turn off quorate.tls; remove one of them, or set"
              + " the three files of quorate.tls to empty values");
    }
  }

  /**
   * Mutual TLS.
   *
   * @param certificates this node's certificate, followed by the intermediate ones
   * @param privateKey the unencrypted private key
   * @param authorities the certificates of the trusted authorities
   */
  public record Tls(Path certificates, Path privateKey, Path authorities) {
    public Tls {
      require("certificates", certificates);
      require("private-key", privateKey);
      require("authorities", authorities);
    }

    private static void require(String name, Path file) {
      if (file == null) {
        throw new IllegalArgumentException(
            "quorate.tls." + name + " is missing; mutual TLS needs all three files");
      }
    }
  }

  /**
   * The replicas of a service.
   *
   * @param urls the URL of each replica
   * @param healthPath the path for periodic health checks by GET, relative to the URL unless it
   *     begins with a slash; without it, only the outcome of calls determines the health
   */
  public record Replicas(List<String> urls, String healthPath) {}

  /** The members with their addresses; only this node if none are given. */
  SortedMap<NodeId, Address> addresses() {
    SortedMap<NodeId, Address> addresses = new TreeMap<>();
    members.forEach((name, address) ->
        addresses.put(
            named("quorate.members." + name, () -> NodeId.of(name)),
            parse("quorate.members." + name, address)));
    return addresses;
  }

  /**
   * This node, which is a member if there are any.
   *
   * @param hostName only called if no other name is given: hosts without a name have none to find
   */
  NodeId self(Supplier<String> hostName) {
    SortedMap<NodeId, Address> addresses = addresses();
    if (addresses.isEmpty()) {
      return NodeId.of(node == null ? ALONE : node);
    }
    NodeId self = NodeId.of(node == null ? hostName.get() : node);
    if (!addresses.containsKey(self)) {
      throw new IllegalArgumentException(
          "quorate.node must be one of quorate.members "
              + addresses.keySet()
              + ", was "
              + self
              + (node == null ? ", this host's name" : "")
              + (addresses.containsKey(NodeId.of(self.value().replace('-', '.')))
                  ? "; the name of an environment variable cannot express a hyphen, so list the"
                      + " members in application.yaml or SPRING_APPLICATION_JSON"
                  : ""));
    }
    return self;
  }

  /** The address at which this node accepts connections. */
  Address listen(NodeId self) {
    if (listen != null) {
      return parse("quorate.listen", listen);
    }
    Address known = addresses().getOrDefault(self, new Address("127.0.0.1", 0));
    boolean local =
        known.host().equalsIgnoreCase("localhost")
            || known.host().equals("::1")
            || known.host().startsWith("127.");
    if (!local && !insecure && tls == null) {
      throw new IllegalArgumentException(
          "quorate.tls is missing, and the members are on several machines; in a trusted network,"
              + " quorate.insecure=true allows connections without TLS");
    }
    return local || known.host().matches("[0-9.]+|.*:.*")
        ? known
        : new Address("0.0.0.0", known.port());
  }

  private static Address parse(String property, String address) {
    return named(property, () -> Address.parse(address.strip()));
  }

  /** Adds the name of the property to the message of a failure. */
  private static <T> T named(String property, Supplier<T> parsing) {
    try {
      return parsing.get();
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(property + ": " + e.getMessage(), e);
    }
  }
}
