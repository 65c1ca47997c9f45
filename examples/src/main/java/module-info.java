/** Runnable programs that compose the modules. */
module io.quorate.examples {
  requires com.fasterxml.jackson.annotation;
  requires info.picocli;
  requires io.quorate.consensus;
  requires io.quorate.core;
  requires io.quorate.models;
  requires io.quorate.partitioning;
  requires io.quorate.replication;
  requires io.quorate.resilience;
  requires io.quorate.simulator;
  requires java.management;
  requires java.net.http;
  requires jdk.httpserver;
  requires org.slf4j;
  requires tools.jackson.databind;

  opens io.quorate.examples to
      info.picocli;
  opens io.quorate.examples.breaker to
      info.picocli;
  opens io.quorate.examples.cli to
      info.picocli;
  opens io.quorate.examples.embeddings to
      info.picocli;
  opens io.quorate.examples.gateway to
      info.picocli;
  opens io.quorate.examples.jobs to
      info.picocli;
  opens io.quorate.examples.node to
      info.picocli;
  opens io.quorate.examples.partition to
      info.picocli;
  opens io.quorate.examples.pipeline to
      info.picocli;
  opens io.quorate.examples.platform to
      info.picocli,
      tools.jackson.databind;
  opens io.quorate.examples.recommender to
      info.picocli;
  opens io.quorate.examples.reload to
      info.picocli;
  opens io.quorate.examples.ring to
      info.picocli;
  opens io.quorate.examples.serving to
      info.picocli;
  opens io.quorate.examples.training to
      info.picocli;
}
