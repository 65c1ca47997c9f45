<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>io.quorate</groupId>
  <artifactId>quorate-parent</artifactId>
  <version>0.5.0-SNAPSHOT</version>
  <packaging>pom</packaging>

  <name>Quorate</name>
  <description>Embeddable distributed-systems primitives for the back ends that train and serve models</description>
  <inceptionYear>2026</inceptionYear>
  <licenses>
    <license>
      <name>Apache-2.0</name>
      <url>https://www.apache.org/licenses/LICENSE-2.0.txt</url>
    </license>
  </licenses>

  <modules>
    <module>partitioning</module>
    <module>resilience</module>
    <module>resilience/testkit</module>
    <module>resilience/serving</module>
    <module>core</module>
    <module>core/simulator</module>
    <module>core/topics</module>
    <module>core/testkit</module>
    <module>core/swim</module>
    <module>core/bom</module>
    <module>consensus</module>
    <module>replication</module>
    <module>replication/testkit</module>
    <module>replication/training</module>
    <module>replication/models</module>
    <module>consensus/adapters/cli</module>
    <module>consensus/testkit</module>
    <module>examples</module>
  </modules>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.reporting.outputEncoding>UTF-8</project.reporting.outputEncoding>
    <!-- One time stamp in every archive: the same sources give the same bytes. -->
    <project.build.outputTimestamp>2026-11-24T00:00:00Z</project.build.outputTimestamp>

    <!-- The shade plugin replaces a module's jar. A second build would otherwise keep the old dependencies in it. -->
    <maven.jar.forceCreation>true</maven.jar.forceCreation>

    <!-- Run time. Netty: the transport. SLF4J: logging without choosing a logger. -->
    <netty.version>4.2.22.Final</netty.version>
    <slf4j.version>2.0.20</slf4j.version>
    <!-- The examples' command line. -->
    <picocli.version>4.7.7</picocli.version>
    <!-- JSON in adapters and examples. -->
    <jackson3.version>3.3.1</jackson3.version>
    <!-- The adapters for Spring. -->
    <boot.version>4.2.1</boot.version>
    <spring.version>7.1.1</spring.version>
    <!-- The adapters for ONNX and gRPC: the library, and the compiler of messages. -->
    <protobuf-java.version>4.37.1</protobuf-java.version>

    <!--
      Not the latest DJL, since its native part, pytorch-jni, ends at this release. The adapter for PyTorch calls a
      part of DJL without a stable API: run all its tests after an update.
    -->
    <djl.version>0.36.0</djl.version>
    <pytorch.version>2.7.1</pytorch.version>

    <!-- Tests: the runner and the assertions. -->
    <junit.version>6.1.3</junit.version>
    <assertj.version>3.27.7</assertj.version>
    <!-- Tests: compiled classes are scanned for forbidden calls. -->
    <archunit.version>1.5.1</archunit.version>
    <!-- Tests: interleavings of lock-free classes are explored. -->
    <lincheck.version>3.7</lincheck.version>
    <!-- Tests: measures coverage, in that profile alone. -->
    <jacoco.version>0.8.16</jacoco.version>
    <!-- Benchmarks, in the profile benchmarks alone. -->
    <jmh.version>1.37</jmh.version>

    <!-- "mvn install" puts Javadoc beside the jars, so that an IDE shows it. A release needs it earlier, to sign it. -->
    <javadoc.phase>install</javadoc.phase>
    <!-- Whether a warning fails Javadoc. Not where it is about classes that others have compiled. -->
    <javadoc.strict>true</javadoc.strict>
    <!--
      Most tests are over before a better compiler has paid for itself. They also skip the bytecode verifier.
      The demo, the compatibility check and the full scale use it.
    -->
    <test.jvm.compiler>-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=240m</test.jvm.compiler>
    <test.jvm.args>-XX:+UseSerialGC ${test.jvm.compiler} -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote</test.jvm.args>
    <!-- Further flags: the packages that a module's tests need open, and flags that depend on the machine. -->
    <test.jvm.opens/>
    <test.jvm.machine/>
    <!-- Set by the profile coverage. -->
    <test.jvm.agent/>
    <!-- Set by the profile netty-4.1. -->
    <test.netty.version>${netty.version}</test.netty.version>
    <!-- With "auto", the tests of core and examples use native TLS, in the version that Netty's BOM names. -->
    <test.tls.provider>jdk</test.tls.provider>
    <test.tcnative.version>2.0.86.Final</test.tcnative.version>
    <test.heap>1g</test.heap>
    <test.timeout>20 m</test.timeout>
    <!-- One more than the processors of a small machine: many wait for time to pass, or for processes. -->
    <test.forks>3</test.forks>
    <!-- Which tests run, as a tag expression of JUnit: see the profile campaigns. -->
    <test.tags>!campaign &amp; !slow</test.tags>
    <!-- Tests log the faults that they inject. Their output goes to target/surefire-reports. -->
    <maven.test.redirectTestOutputToFile>true</maven.test.redirectTestOutputToFile>
    <!-- With -Dtest=NAME, most modules have no such test. -->
    <surefire.failIfNoSpecifiedTests>false</surefire.failIfNoSpecifiedTests>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>io.netty</groupId>
        <artifactId>netty-bom</artifactId>
        <version>${netty.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>org.junit</groupId>
        <artifactId>junit-bom</artifactId>
        <version>${junit.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-api</artifactId>
        <version>${slf4j.version}</version>
      </dependency>
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-simple</artifactId>
        <version>${slf4j.version}</version>
      </dependency>
      <dependency>
        <groupId>info.picocli</groupId>
        <artifactId>picocli</artifactId>
        <version>${picocli.version}</version>
      </dependency>
      <dependency>
        <groupId>tools.jackson.core</groupId>
        <artifactId>jackson-core</artifactId>
        <version>${jackson3.version}</version>
      </dependency>
      <dependency>
        <groupId>tools.jackson.core</groupId>
        <artifactId>jackson-databind</artifactId>
        <version>${jackson3.version}</version>
      </dependency>
      <!-- Only other libraries use Gson, and each names another release. -->
      <dependency>
        <groupId>com.google.code.gson</groupId>
        <artifactId>gson</artifactId>
        <version>2.15.0</version>
      </dependency>
      <!-- gRPC, Guava and Gson each name another release. -->
      <dependency>
        <groupId>com.google.errorprone</groupId>
        <artifactId>error_prone_annotations</artifactId>
        <version>2.54.0</version>
      </dependency>
      <dependency>
        <groupId>org.assertj</groupId>
        <artifactId>assertj-core</artifactId>
        <version>${assertj.version}</version>
      </dependency>
      <dependency>
        <groupId>com.tngtech.archunit</groupId>
        <artifactId>archunit</artifactId>
        <version>${archunit.version}</version>
      </dependency>
      <dependency>
        <groupId>org.jetbrains.lincheck</groupId>
        <artifactId>lincheck</artifactId>
        <version>${lincheck.version}</version>
      </dependency>
      <dependency>
        <groupId>org.openjdk.jmh</groupId>
        <artifactId>jmh-core</artifactId>
        <version>${jmh.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-core</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-simulator</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-topics</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-swim</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-models</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-testkit</artifactId>
        <version>${project.version}</version>
        <scope>test</scope>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-partitioning</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-resilience</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-model-server</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-resilience-testkit</artifactId>
        <version>${project.version}</version>
        <scope>test</scope>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-consensus</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-replication</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-training</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.quorate</groupId>
        <artifactId>quorate-replication-testkit</artifactId>
        <version>${project.version}</version>
        <scope>test</scope>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <resources>
      <resource>
        <directory>src/main/resources</directory>
      </resource>
      <resource>
        <directory>${maven.multiModuleProjectDirectory}</directory>
        <includes>
          <include>LICENSE</include>
        </includes>
        <targetPath>META-INF</targetPath>
      </resource>
    </resources>
    <pluginManagement>
      <plugins>
        <plugin>
          <artifactId>maven-clean-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-resources-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-compiler-plugin</artifactId>
          <version>3.16.0</version>
          <configuration>
            <showWarnings>true</showWarnings>
            <proc>none</proc>
            <compilerArgs>
              <arg>-Xlint:all,-serial</arg>
              <arg>-Werror</arg>
              <!-- Texts are put together without code that is made at run time: a new process is ready sooner. -->
              <arg>-XDstringConcat=inline</arg>
            </compilerArgs>
          </configuration>
          <executions>
            <execution>
              <id>default-testCompile</id>
              <configuration>
                <!-- Tests see package-private classes and test libraries alike on the class path. -->
                <useModulePath>false</useModulePath>
              </configuration>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <artifactId>maven-surefire-plugin</artifactId>
          <version>3.7.0</version>
          <configuration>
            <useModulePath>false</useModulePath>
            <trimStackTrace>false</trimStackTrace>
            <forkCount>${test.forks}</forkCount>
            <!-- Netty encrypts each TLS key in memory, which otherwise takes longer than most tests. -->
            <argLine>-ea -Xmx${test.heap} -Dkeystore.pkcs12.keyPbeIterationCount=1 ${test.jvm.args} ${test.jvm.opens} ${test.jvm.machine} ${test.jvm.agent}</argLine>
            <groups>${test.tags}</groups>
            <!-- ONNX Runtime would upload telemetry, and some tests load it without the adapter. -->
            <environmentVariables>
              <ORT_DISABLE_TELEMETRY>1</ORT_DISABLE_TELEMETRY>
            </environmentVariables>
            <!-- Ends a test that hangs, and none that a busy machine slows down. -->
            <properties>
              <configurationParameters>
                junit.jupiter.displayname.generator.default=org.junit.jupiter.api.DisplayNameGenerator$ReplaceUnderscores
                junit.jupiter.execution.timeout.default=${test.timeout}
              </configurationParameters>
            </properties>
          </configuration>
        </plugin>
        <plugin>
          <artifactId>maven-jar-plugin</artifactId>
          <version>3.5.1</version>
          <configuration>
            <skipIfEmpty>false</skipIfEmpty>
            <archive>
              <addMavenDescriptor>false</addMavenDescriptor>
              <manifest>
                <addDefaultImplementationEntries>true</addDefaultImplementationEntries>
              </manifest>
            </archive>
          </configuration>
        </plugin>
        <plugin>
          <artifactId>maven-install-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-deploy-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-site-plugin</artifactId>
          <version>3.22.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-source-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-javadoc-plugin</artifactId>
          <version>3.12.0</version>
          <configuration>
            <release>25</release>
            <doclint>all,-missing</doclint>
            <failOnWarnings>${javadoc.strict}</failOnWarnings>
            <notimestamp>true</notimestamp>
          </configuration>
        </plugin>
        <plugin>
          <artifactId>maven-shade-plugin</artifactId>
          <version>3.6.2</version>
        </plugin>
        <plugin>
          <artifactId>maven-dependency-plugin</artifactId>
          <version>3.11.0</version>
        </plugin>
        <plugin>
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>build-helper-maven-plugin</artifactId>
          <version>3.9.1</version>
        </plugin>
        <plugin>
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>exec-maven-plugin</artifactId>
          <version>3.8.1</version>
        </plugin>
        <plugin>
          <groupId>org.cyclonedx</groupId>
          <artifactId>cyclonedx-maven-plugin</artifactId>
          <version>2.9.3</version>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.8.0</version>
        <executions>
          <execution>
            <id>rules</id>
            <goals>
              <goal>enforce</goal>
            </goals>
            <configuration>
              <rules>
                <requireJavaVersion>
                  <version>[25,)</version>
                </requireJavaVersion>
                <requireMavenVersion>
                  <version>[3.10,)</version>
                </requireMavenVersion>
                <dependencyConvergence/>
                <requirePluginVersions/>
                <bannedDependencies>
                  <excludes>
                    <!-- netty-all brings codecs whose advisories would become ours. -->
                    <exclude>io.netty:netty-all</exclude>
                    <!-- Older releases have known denial-of-service advisories. -->
                    <exclude>io.netty:*:(,4.2.15.Final)</exclude>
                  </excludes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-source-plugin</artifactId>
        <executions>
          <execution>
            <id>sources</id>
            <phase>package</phase>
            <goals>
              <goal>jar-no-fork</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-javadoc-plugin</artifactId>
        <executions>
          <execution>
            <id>javadoc</id>
            <phase>${javadoc.phase}</phase>
            <goals>
              <goal>jar</goal>
            </goals>
          </execution>
          <!-- One Javadoc for the library's modules, by the command in the README. -->
          <execution>
            <id>default-cli</id>
            <configuration>
              <overview>${maven.multiModuleProjectDirectory}/examples/overview.html</overview>
              <doctitle>Quorate ${project.version}</doctitle>
              <windowtitle>Quorate</windowtitle>
              <!-- Javadoc selects the exported packages of these modules itself. -->
              <sourceFileIncludes>
                <include>module-info.java</include>
              </sourceFileIncludes>
              <additionalOptions>
                <option>--module</option>
                <option>io.quorate.core,io.quorate.partitioning,io.quorate.consensus,io.quorate.replication,io.quorate.resilience,io.quorate.models,io.quorate.topics,io.quorate.simulator,io.quorate.swim,io.quorate.training,io.quorate.serving</option>
              </additionalOptions>
              <skippedModules>quorate-resilience-testkit,quorate-testkit,quorate-bom,quorate-replication-testkit,quorate-cli,quorate-cluster-testkit,quorate-examples</skippedModules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- Maven runs the default execution before all others of its phase, and would leave Javadoc out. -->
      <plugin>
        <artifactId>maven-install-plugin</artifactId>
        <executions>
          <execution>
            <id>default-install</id>
            <phase>none</phase>
          </execution>
          <execution>
            <id>install-with-javadoc</id>
            <phase>install</phase>
            <goals>
              <goal>install</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!--
      mvn -Padapters verify: what plugs the library into other systems. Each is a module of its own, so that
      the library itself depends on Netty and SLF4J alone.
    -->
    <profile>
      <id>adapters</id>
      <properties>
        <!-- Each starts real servers. -->
        <test.forks>2</test.forks>
      </properties>
      <modules>
        <module>core/adapters/jackson</module>
        <module>core/adapters/kafka</module>
        <module>core/adapters/micrometer</module>
        <module>core/adapters/opentelemetry</module>
        <module>core/adapters/spring-boot</module>
        <module>resilience/adapters/kotlin</module>
        <module>resilience/adapters/geodns</module>
        <module>resilience/adapters/redis</module>
        <module>resilience/adapters/onnx</module>
        <module>resilience/adapters/torch</module>
        <module>resilience/adapters/inference</module>
        <module>resilience/adapters/grpc</module>
        <module>resilience/adapters/serve</module>
        <module>resilience/adapters/clients</module>
        <module>consensus/adapters/bucket4j</module>
        <module>consensus/adapters/shedlock</module>
        <module>consensus/adapters/spring-integration</module>
        <module>replication/adapters/cassandra</module>
        <module>replication/adapters/parquet</module>
        <module>replication/adapters/delta</module>
        <module>replication/adapters/pytorch</module>
        <module>replication/adapters/torch-training</module>
        <module>replication/adapters/s3</module>
        <module>replication/adapters/spark</module>
        <module>examples/inference</module>
        <module>examples/torch</module>
        <module>examples/systems</module>
      </modules>
    </profile>

    <!-- mvn -Pcampaigns verify: the slow tests, and the campaigns with many seeds, injected bugs and process crashes. -->
    <profile>
      <id>campaigns</id>
      <properties>
        <test.forks>3</test.forks>
        <test.tags>campaign | slow</test.tags>
      </properties>
    </profile>

    <!-- mvn -Dtest.scale=full: these runs are long enough for the optimizing compiler. -->
    <profile>
      <id>full-scale</id>
      <activation>
        <property>
          <name>test.scale</name>
          <value>full</value>
        </property>
      </activation>
      <properties>
        <test.jvm.args>-XX:+UseSerialGC</test.jvm.args>
        <test.timeout>4 h</test.timeout>
      </properties>
    </profile>

    <!-- mvn -Dtest=NAME test: a test that is called by its name runs, whatever its tags, and prints its output. -->
    <profile>
      <id>named</id>
      <activation>
        <property>
          <name>test</name>
        </property>
      </activation>
      <properties>
        <test.tags>any() | none()</test.tags>
        <maven.test.redirectTestOutputToFile>false</maven.test.redirectTestOutputToFile>
      </properties>
    </profile>

    <!-- mvn -Pcoverage clean verify: records the branches that the tests reach. The module examples writes the report. -->
    <profile>
      <id>coverage</id>
      <properties>
        <test.jvm.agent>@{jacoco.agent}</test.jvm.agent>
        <!-- The agent can disturb tests of allocations and interleavings, which must not prevent the report. -->
        <maven.test.failure.ignore>true</maven.test.failure.ignore>
      </properties>
      <build>
        <plugins>
          <plugin>
            <groupId>org.jacoco</groupId>
            <artifactId>jacoco-maven-plugin</artifactId>
            <version>${jacoco.version}</version>
            <executions>
              <execution>
                <id>agent</id>
                <goals>
                  <goal>prepare-agent</goal>
                </goals>
                <configuration>
                  <propertyName>jacoco.agent</propertyName>
                  <includes>
                    <include>io.quorate.*</include>
                  </includes>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>

    <!-- mvn -Pnetty-4.1 -pl core,core/swim test: the same classes on the Netty that many applications bring. -->
    <profile>
      <id>netty-4.1</id>
      <properties>
        <test.netty.version>4.1.142.Final</test.netty.version>
      </properties>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-surefire-plugin</artifactId>
            <configuration>
              <test>io/quorate/core/transport/**/*Test.java,PeerFinderTest,PeerProcessTest,EnvironmentTest,MembershipUdpTest</test>
              <classpathDependencyExcludes>
                <classpathDependencyExclude>io.netty:*</classpathDependencyExclude>
              </classpathDependencyExcludes>
              <additionalClasspathDependencies>
                <additionalClasspathDependency>
                  <groupId>io.netty</groupId>
                  <artifactId>netty-handler</artifactId>
                  <version>${test.netty.version}</version>
                </additionalClasspathDependency>
                <additionalClasspathDependency>
                  <groupId>io.netty</groupId>
                  <artifactId>netty-codec</artifactId>
                  <version>${test.netty.version}</version>
                </additionalClasspathDependency>
                <additionalClasspathDependency>
                  <groupId>io.netty</groupId>
                  <artifactId>netty-transport-classes-epoll</artifactId>
                  <version>${test.netty.version}</version>
                </additionalClasspathDependency>
              </additionalClasspathDependencies>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>

    <!-- examples/benchmarks/run: the tables of the manual's benchmark pages. -->
    <profile>
      <id>benchmarks</id>
      <modules>
        <module>core/adapters/jackson</module>
        <module>core/adapters/micrometer</module>
        <module>core/adapters/opentelemetry</module>
        <module>core/adapters/spring-boot</module>
        <module>resilience/adapters/clients</module>
        <module>replication/adapters/parquet</module>
        <module>examples/benchmarks</module>
      </modules>
    </profile>

    <!-- Adds a bill of materials for each release, and makes Javadoc in time for the signatures. See .ci/release. -->
    <profile>
      <id>release</id>
      <properties>
        <javadoc.phase>package</javadoc.phase>
      </properties>
      <build>
        <plugins>
          <plugin>
            <groupId>org.cyclonedx</groupId>
            <artifactId>cyclonedx-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>sbom</id>
                <phase>package</phase>
                <goals>
                  <goal>makeBom</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>

    <!-- Signs what is published with the key in MAVEN_GPG_KEY. -->
    <profile>
      <id>sign</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-gpg-plugin</artifactId>
            <version>3.2.8</version>
            <executions>
              <execution>
                <id>signatures</id>
                <phase>verify</phase>
                <goals>
                  <goal>sign</goal>
                </goals>
                <configuration>
                  <signer>bc</signer>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
