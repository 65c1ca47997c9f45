package io.quorate.cli;

import io.quorate.core.admin.Report;

/** A component on one node, as that node has reported it. */
record Part(String node, Report report) {
  String kind() {
    return report.text("kind");
  }

  String name() {
    return report.text("name");
  }

  /** The name that is unique in a cluster. */
  String title() {
    return kind() + "/" + name();
  }
}
