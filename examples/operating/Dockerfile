FROM eclipse-temurin:25-jre
COPY examples/target/examples.jar /examples.jar
# A short run records an AOT cache, with which each node starts faster.
RUN timeout 20 java -XX:AOTCacheOutput=/examples.aot -jar /examples.jar node --id n1 --dir /tmp/n1 \
      --listen 127.0.0.1:7101 --http 127.0.0.1:8101 --cluster n1=127.0.0.1:7101; \
    rm -r /tmp/n1 && chmod 644 /examples.aot
ENV JDK_JAVA_OPTIONS=-XX:AOTCache=/examples.aot
