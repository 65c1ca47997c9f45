<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.quorate</groupId>
    <artifactId>quorate-parent</artifactId>
    <version>0.5.0-SNAPSHOT</version>
    <relativePath>../../../pom.xml</relativePath>
  </parent>

  <artifactId>quorate-torch</artifactId>
  <name>Quorate for exported PyTorch programs</name>
  <description>The export of PyTorch networks, and their serving on a GPU or the CPU through libtorch</description>

  <properties>
    <!-- The tests share their exports. -->
    <test.forks>1</test.forks>
    <test.jvm.opens>--enable-native-access=ALL-UNNAMED</test.jvm.opens>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.quorate</groupId>
      <artifactId>quorate-model-server</artifactId>
    </dependency>
  </dependencies>

  <build>
    <finalName>quorate-torch</finalName>
    <resources>
      <resource>
        <directory>src/main/python</directory>
        <targetPath>io/quorate/torch</targetPath>
        <includes>
          <include>quorate_torch/*.py</include>
          <include>quorate_torch/*.cpp</include>
        </includes>
      </resource>
      <resource>
        <directory>${maven.multiModuleProjectDirectory}</directory>
        <includes>
          <include>LICENSE</include>
        </includes>
        <targetPath>META-INF</targetPath>
      </resource>
    </resources>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>build-helper-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>python</id>
            <phase>generate-test-sources</phase>
            <goals>
              <goal>add-test-source</goal>
            </goals>
            <configuration>
              <sources>
                <source>../../../replication/adapters/python/java</source>
              </sources>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <environmentVariables>
            <PYTHONPATH>${project.basedir}/src/main/python</PYTHONPATH>
            <HF_HUB_OFFLINE>1</HF_HUB_OFFLINE>
            <!-- Idle threads would otherwise spin, beside other tests. -->
            <OMP_WAIT_POLICY>passive</OMP_WAIT_POLICY>
          </environmentVariables>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <archive>
            <manifest>
              <mainClass>io.quorate.torch.ExportHelper</mainClass>
            </manifest>
            <manifestEntries>
              <Automatic-Module-Name>io.quorate.torch</Automatic-Module-Name>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
