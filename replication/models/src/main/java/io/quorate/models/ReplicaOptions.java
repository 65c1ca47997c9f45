package io.quorate.models;

import io.quorate.core.EnvironmentOptions;
import io.quorate.core.argument.Text;
import io.quorate.core.transport.Address;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;

/**
 * The settings of a replica that is a client of its cluster; see {@link
 * ModelRegistry#remote(ReplicaOptions, ModelRegistry.Loader)}.
 *
 * <p>A starting replica deletes the scratch folders that killed replicas have left beside its own.
 *
 * <p>The scratch folder is in {@code java.io.tmpdir} by default. The grants for replicas and for
 * their callers allow neither to publish, to release or to read a store.
 *
 * @param members addresses of members; one that answers is enough
 * @param peers addresses of other replicas, usually one DNS name for all. A new replica gets its
 *     models there while no member answers
 * @param cluster the name of the cluster
 * @param name the name in the certificate that all replicas share. Each process appends {@code
 *     .run-} and eight random hexadecimal digits
 * @param environment sets the node's listen address, zone, TLS and metrics. Without a data
 *     directory, the replica uses a scratch folder
 * @param scratch the folder in which the replica creates its scratch folder, and deletes those of
 *     killed replicas
 * @since 0.2.0
 */
public record ReplicaOptions(
    List<Address> members,
    List<Address> peers,
    String cluster,
    String name,
    UnaryOperator<EnvironmentOptions> environment,
    Path scratch) {
  private static final int MAX_NAME_LENGTH = 51;

  public ReplicaOptions {
    members = List.copyOf(members);
    peers = List.copyOf(peers);
    Objects.requireNonNull(cluster, "cluster");
    Objects.requireNonNull(environment, "environment");
    Objects.requireNonNull(scratch, "scratch");
    ModelNameValidator.require("name", name);
    if (name.length() > MAX_NAME_LENGTH) {
      throw new IllegalArgumentException(
          "name must have at most " + MAX_NAME_LENGTH + " characters, was " + Text.quote(name));
    }
    if (members.isEmpty()) {
      throw new IllegalArgumentException("members must have at least one address, had none");
    }
  }

  /**
   * A replica named {@code replica} of the cluster {@code quorate}, on a free port of the loopback
   * address.
   *
   * @param members {@code HOST:PORT} or {@code NAME=HOST:PORT}, separated by commas, semicolons or
   *     blanks
   */
  public static ReplicaOptions of(String members) {
    return new ReplicaOptions(
        parse("members", members),
        List.of(),
        "quorate",
        "replica",
        UnaryOperator.identity(),
        Path.of(System.getProperty("java.io.tmpdir")));
  }

  private static List<Address> parse(String argument, String text) {
    try {
      return Arrays.stream(
              Objects.requireNonNull(text, argument)
                  .replaceAll("[^,;\\s=]+\\s*=\\s*", "")
                  .split("[,;\\s]+"))
          .filter(each -> !each.isEmpty())
          .map(Address::parse)
          .toList();
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          argument
              + " must have the form HOST:PORT, was "
              + Text.quote(text)
              + ": "
              + e.getMessage(),
          e);
    }
  }

  /** Sets the addresses of other replicas, in the form of {@link #of}. */
  public ReplicaOptions withPeers(String peers) {
    return new ReplicaOptions(members, parse("peers", peers), cluster, name, environment, scratch);
  }

  public ReplicaOptions withCluster(String cluster) {
    return new ReplicaOptions(members, peers, cluster, name, environment, scratch);
  }

  public ReplicaOptions withName(String name) {
    return new ReplicaOptions(members, peers, cluster, name, environment, scratch);
  }

  public ReplicaOptions withScratch(Path scratch) {
    return new ReplicaOptions(members, peers, cluster, name, environment, scratch);
  }

  /** Applies {@code change} after the earlier changes. */
  public ReplicaOptions withEnvironment(UnaryOperator<EnvironmentOptions> change) {
    Objects.requireNonNull(change, "change");
    return new ReplicaOptions(
        members, peers, cluster, name, node -> change.apply(environment.apply(node)), scratch);
  }
}
