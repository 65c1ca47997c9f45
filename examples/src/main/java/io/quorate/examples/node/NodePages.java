package io.quorate.examples.node;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Role;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import tools.jackson.databind.json.JsonMapper;

/** The pages beside the stores: {@code /status}, {@code /pre-stop} and those of {@link Admin}. */
final class NodePages {
  private static final List<String> OF_ADMIN =
      List.of("/live", "/ready", "/can-stop", "/health", "/metrics", "/report", "/cluster");
  private static final int STOP_ATTEMPTS = 12;

  /** Services stop sending requests to a pod only some seconds after its deletion. */
  private static final Duration STOP_PAUSE = Duration.ofSeconds(5);

  private final NodeId self;
  private final Admin admin;
  private final RaftNode<?, ?, ?> group;
  private final Set<NodeId> initialMembers;

  NodePages(Cluster cluster, RaftNode<?, ?, ?> group, Set<NodeId> initialMembers) {
    this.self = cluster.environment().self();
    this.admin = Admin.of(cluster.environment());
    this.group = group;
    this.initialMembers = initialMembers;
  }

  Map<String, HttpApi.Page> byPath() {
    Map<String, HttpApi.Page> pages = new HashMap<>();
    OF_ADMIN.forEach(path -> pages.put(path, this::adminPage));
    pages.put("/status", _ -> status());
    pages.put("/pre-stop", _ -> whenCanStop());
    return pages;
  }

  private HttpReply adminPage(String target) {
    Admin.Page page = await(admin.page(target));
    return HttpReply.of(page.status(), page.contentType(), page.body());
  }

  private HttpReply whenCanStop() throws InterruptedException {
    for (int attempt = 1; ; attempt++) {
      Thread.sleep(STOP_PAUSE);
      HttpReply reply = adminPage("/can-stop");
      if (reply.status() == 200 || attempt == STOP_ATTEMPTS) {
        return reply;
      }
    }
  }

  private HttpReply status() {
    RaftStatus status = group.status();
    Role role = status.role() == Role.PRE_CANDIDATE ? Role.CANDIDATE : status.role();
    Set<NodeId> members = status.configuration().members();
    Map<String, Object> json = new LinkedHashMap<>();
    json.put("id", self.value());
    json.put("role", role.name().toLowerCase(Locale.ROOT));
    json.put("term", status.term());
    json.put("leader", status.leader().map(NodeId::value).orElse(null));
    json.put("commitIndex", status.commitIndex());
    json.put(
        "members",
        (members.isEmpty() ? initialMembers : members).stream().map(NodeId::value).toList());
    return HttpReply.of(200, "application/json", JsonMapper.shared().writeValueAsString(json));
  }
}
