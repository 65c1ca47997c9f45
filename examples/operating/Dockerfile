FROM eclipse-temurin:25-jre
COPY examples/target/examples.jar /examples.jar
