package io.quorate.spring;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.argument.Text;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The zone settings of this node. An empty value, which a placeholder may yield, means no zone.
 *
 * @param zone the zone of this node; copies of data are spread over zones
 * @param leaderZone the zone in which the leaders of stores and topics should be
 */
@ConfigurationProperties("quorate")
record ZoneProperties(@DefaultValue("") String zone, @DefaultValue("") String leaderZone) {
  ZoneProperties {
    if (!zone.isBlank()) {
      Text.requireName("quorate.zone", zone);
    }
    if (!leaderZone.isBlank()) {
      Text.requireName("quorate.leader-zone", leaderZone);
    }
  }

  EnvironmentOptions applyTo(EnvironmentOptions options) {
    return zone.isBlank() ? options : options.withZone(zone);
  }

  Raft openRaft(Environment environment) {
    return leaderZone.isBlank()
        ? Raft.open(environment)
        : Raft.open(environment, RaftOptions.defaults().withLeaderZone(leaderZone));
  }
}
