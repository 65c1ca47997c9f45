<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.quorate</groupId>
    <artifactId>quorate-parent</artifactId>
    <version>0.5.0-SNAPSHOT</version>
  </parent>

  <artifactId>quorate-core</artifactId>
  <name>Quorate core</name>
  <description>The environment (clock, loops, transport, storage) and the write-ahead log</description>

  <dependencies>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-common</artifactId>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-buffer</artifactId>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-transport</artifactId>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-codec-base</artifactId>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-handler</artifactId>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-transport-classes-epoll</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <!-- Nullness annotations, at compile time only. Applications do not need them. -->
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
      <version>1.0.1</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <systemPropertyVariables>
            <netty.expected>${test.netty.version}</netty.expected>
            <!-- As for applications without the native library. TlsTest selects both providers. -->
            <quorate.tls.provider>${test.tls.provider}</quorate.tls.provider>
          </systemPropertyVariables>
          <additionalClasspathDependencies combine.children="append">
            <additionalClasspathDependency>
              <groupId>io.netty</groupId>
              <artifactId>netty-tcnative-boringssl-static</artifactId>
              <version>${test.tcnative.version}</version>
            </additionalClasspathDependency>
          </additionalClasspathDependencies>
        </configuration>
      </plugin>
      <!-- Records the version and the commit that a node reports. -->
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>buildnumber-maven-plugin</artifactId>
        <version>3.5.0</version>
        <executions>
          <execution>
            <id>commit</id>
            <goals>
              <goal>create</goal>
            </goals>
            <configuration>
              <scmConnectionUrl>scm:git:file://.</scmConnectionUrl>
              <shortRevisionLength>12</shortRevisionLength>
              <revisionOnScmFailure>unknown</revisionOnScmFailure>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- The simulator and the test kit depend on this module, so the tests compile their sources. -->
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>build-helper-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>build-properties</id>
            <goals>
              <goal>add-resource</goal>
            </goals>
            <configuration>
              <resources>
                <resource>
                  <directory>src/main/filtered</directory>
                  <filtering>true</filtering>
                </resource>
              </resources>
            </configuration>
          </execution>
          <execution>
            <id>testkit</id>
            <phase>generate-test-sources</phase>
            <goals>
              <goal>add-test-source</goal>
            </goals>
            <configuration>
              <sources>
                <source>simulator/src/main/java</source>
                <source>testkit/src/main/java</source>
              </sources>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <executions>
          <execution>
            <id>default-testCompile</id>
            <configuration>
              <testExcludes>
                <testExclude>module-info.java</testExclude>
                <testExclude>io/quorate/core/pubsub/**</testExclude>
              </testExcludes>
              <!-- Keeps the compiler from finding the simulator's module-info.java on the source path. -->
              <compilerArgs combine.children="append">
                <arg>-sourcepath</arg>
                <arg>${project.build.testSourceDirectory}</arg>
              </compilerArgs>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
