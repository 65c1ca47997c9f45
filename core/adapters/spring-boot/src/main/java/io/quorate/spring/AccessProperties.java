package io.quorate.spring;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.rights.PeerAuthorizer;
import java.nio.file.Path;
import java.util.List;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The settings for access control.
 *
 * @param rights the file with the rights of the node's peers; none if it is empty
 * @param operators the names of the peers that may run an operator's actions
 */
@ConfigurationProperties("quorate")
record AccessProperties(@DefaultValue("") String rights, @DefaultValue List<String> operators) {
  EnvironmentOptions applyTo(EnvironmentOptions options) {
    return rights.isBlank() ? options : options.withRights(Path.of(rights));
  }

  void allowOperators(Environment node) {
    PeerAuthorizer.of(node).allowOperators(operators);
  }

  /** Returns whether a file is named, but {@code node} has no rules. */
  boolean isIgnoredBy(Environment node) {
    return !rights.isBlank()
        && !PeerAuthorizer.of(node).rulesNameMembers()
        && PeerAuthorizer.of(node).rules().operators().isEmpty();
  }
}
