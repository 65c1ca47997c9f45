package io.quorate.spring;

import io.quorate.core.Environment;
import io.quorate.core.admin.Admin;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Holds the {@link Admin} of the application's node, once a bean has started that node.
 * Thread-safe.
 */
final class NodeAdminHolder {
  private final CompletableFuture<Admin> admin = new CompletableFuture<>();

  /** Records the node; later calls do nothing. */
  void started(Environment node) {
    admin.complete(Admin.of(node));
  }

  /** Empty for an application without a node, which a probe must not start. */
  Optional<Admin> get() {
    return Optional.ofNullable(admin.getNow(null));
  }

  void whenStarted(Runnable task) {
    admin.whenComplete((started, never) -> task.run());
  }
}
