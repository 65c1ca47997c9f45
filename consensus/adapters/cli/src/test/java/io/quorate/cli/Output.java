package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.function.Function;

/** The result of one command. */
record Output(int code, String out, String err) {
  static Output of(Function<ConnectionOptions, ClusterSession> connect, String... arguments) {
    return of(CommandHost.real(connect), arguments);
  }

  static Output of(CommandHost host, String... arguments) {
    StringWriter out = new StringWriter();
    StringWriter err = new StringWriter();
    int code = Main.run(host, new PrintWriter(out), new PrintWriter(err), arguments);
    return new Output(code, out.toString(), err.toString());
  }

  /** The output of a command that must have ended with {@code expected}, in single spaces. */
  String text(int expected) {
    assertThat(code).as(out + err).isEqualTo(expected);
    return (out + err).replaceAll("\\s+", " ").strip();
  }

  String text() {
    return text(Main.DONE);
  }
}
