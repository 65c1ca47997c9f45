package io.quorate.spring;

import io.quorate.core.admin.Admin;
import java.time.Duration;
import java.util.Map;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.actuate.endpoint.annotation.ReadOperation;
import org.springframework.boot.actuate.endpoint.annotation.Selector;
import org.springframework.boot.actuate.endpoint.web.WebEndpointResponse;

/** The Actuator endpoint {@code quorate}: the reports of all nodes, which contain no user data. */
@Endpoint(id = "quorate")
final class QuorateEndpoint {
  private static final Duration SILENCE = Duration.ofMillis(1_500);

  private final NodeAdminHolder admin;

  QuorateEndpoint(NodeAdminHolder admin) {
    this.admin = admin;
  }

  /** Empty for an application without a node, which this request must not start. */
  @ReadOperation
  public Map<String, Object> nodes() {
    return admin.get().map(own -> own.gather(SILENCE).join().toMap()).orElse(Map.of());
  }

  /** Answers {@code quorate/can-stop} with status 200 or 503, and with the reasons. */
  @ReadOperation
  public WebEndpointResponse<Map<String, Object>> probe(@Selector String name) {
    if (!name.equals("can-stop")) {
      return new WebEndpointResponse<>(WebEndpointResponse.STATUS_NOT_FOUND);
    }
    Admin.Page page =
        admin
            .get()
            .map(own -> own.page("/can-stop").join())
            .orElse(new Admin.Page(WebEndpointResponse.STATUS_OK, "text/plain", "can stop"));
    return new WebEndpointResponse<>(
        Map.of("messages", page.body().lines().toList()), page.status());
  }
}
