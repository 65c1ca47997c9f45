FROM eclipse-temurin:25-jre
# glibc then returns the memory of closed models to the system.
ENV MALLOC_MMAP_THRESHOLD_=131072 MALLOC_ARENA_MAX=2
# ONNX Runtime would upload telemetry. The server sets this too, but other programs in the image may not.
ENV ORT_DISABLE_TELEMETRY=1
COPY resilience/adapters/serve/target/quorate-serve.jar consensus/adapters/cli/target/quorate-cli.jar /
# The command line, for jobs that publish and release.
RUN printf '#!/bin/sh\nexec java -jar /quorate-cli.jar "$@"\n' > /usr/local/bin/quorate && chmod 755 /usr/local/bin/quorate
# A short run records an AOT cache, with which each server starts faster.
RUN timeout 20 java -XX:AOTCacheOutput=/quorate-serve.aot -Xmx512m -jar /quorate-serve.jar \
      --node a --founders a=127.0.0.1:7400 --data /tmp/a; \
    rm -r /tmp/a && chmod 644 /quorate-serve.aot
ENTRYPOINT ["java", "-XX:AOTCache=/quorate-serve.aot", "-Xms512m", "-Xmx512m", "-XX:+AlwaysPreTouch", "-jar", "/quorate-serve.jar"]
