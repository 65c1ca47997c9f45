FROM eclipse-temurin:25-jre
# glibc then returns the memory of closed models to the system.
ENV MALLOC_MMAP_THRESHOLD_=131072 MALLOC_ARENA_MAX=2
# ONNX Runtime would upload telemetry. The server sets this too, but other programs in the image may not.
ENV ORT_DISABLE_TELEMETRY=1
COPY resilience/adapters/serve/target/quorate-serve.jar consensus/adapters/cli/target/quorate-cli.jar /
# The command line, for jobs that publish and release.
RUN printf '#!/bin/sh\nexec java -jar /quorate-cli.jar "$@"\n' > /usr/local/bin/quorate && chmod 755 /usr/local/bin/quorate
ENTRYPOINT ["java", "-Xms512m", "-Xmx512m", "-XX:+AlwaysPreTouch", "-jar", "/quorate-serve.jar"]
