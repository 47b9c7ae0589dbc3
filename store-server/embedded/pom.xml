<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!--
  One dependency for programs that run a node. Its jar contains the server, with the server's libraries relocated so that they
  cannot conflict with the program's.
-->
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.stele</groupId>
    <artifactId>stele-parent</artifactId>
    <version>2.0.0-SNAPSHOT</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>

  <artifactId>stele-embedded</artifactId>
  <name>Stele: embedded node</name>
  <description>A node of Stele inside another program, with shaded copies of its libraries.</description>

  <properties>
    <automatic.module.name>dev.stele.embedded</automatic.module.name>
    <nullaway.exempt>embedded.logging</nullaway.exempt>
    <inside>dev.stele.embedded.inside</inside>
  </properties>

  <dependencies>
    <!-- Inside the jar. -->
    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-server</artifactId>
      <optional>true</optional>
    </dependency>
    <!-- Beside it: shared with the client, bound to native code, relocated already, or without classes. -->
    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-snapshot</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-tls</artifactId>
    </dependency>
    <dependency>
      <groupId>org.rocksdb</groupId>
      <artifactId>rocksdbjni</artifactId>
    </dependency>
    <dependency>
      <groupId>org.apache.ratis</groupId>
      <artifactId>ratis-thirdparty-misc</artifactId>
    </dependency>
    <dependency>
      <groupId>org.webjars.npm</groupId>
      <artifactId>preact</artifactId>
      <version>${preact.version}</version>
      <scope>runtime</scope>
    </dependency>
    <dependency>
      <groupId>org.mvnpm</groupId>
      <artifactId>htm</artifactId>
      <version>${htm.version}</version>
      <scope>runtime</scope>
    </dependency>
    <!-- Also inside the jar. The node logs through this copy, which is the application's. -->
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <!-- Used where the program has it. -->
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
      <optional>true</optional>
    </dependency>

    <!-- Surefire needs it to exclude tags. The tests of this jar are in stele-testing. -->
    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-test-support</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <!-- The previous build left the shaded jar in its place. -->
          <forceCreation>true</forceCreation>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-shade-plugin</artifactId>
        <executions>
          <execution>
            <id>relocate</id>
            <phase>package</phase>
            <goals>
              <goal>shade</goal>
            </goals>
            <configuration>
              <!-- stele-server is optional above, so no project gets it or its libraries twice. -->
              <createDependencyReducedPom>false</createDependencyReducedPom>
              <!-- Everything else goes in. IsolationIT fails if a new library has no relocation. -->
              <artifactSet>
                <excludes>
                  <exclude>dev.stele:stele-snapshot</exclude>
                  <exclude>dev.stele:stele-tls</exclude>
                  <exclude>com.github.luben:*</exclude>
                  <exclude>org.rocksdb:*</exclude>
                  <exclude>org.webjars.npm:*</exclude>
                  <exclude>org.mvnpm:*</exclude>
                  <exclude>org.apache.ratis:ratis-thirdparty-misc</exclude>
                  <exclude>ch.qos.logback:*</exclude>
                  <!-- Nodes serve metrics as text only. -->
                  <exclude>io.prometheus:prometheus-metrics-exposition-formats</exclude>
                  <!-- Only annotations. -->
                  <exclude>org.jspecify:*</exclude>
                  <exclude>com.google.android:*</exclude>
                  <exclude>com.google.code.findbugs:*</exclude>
                  <exclude>com.google.errorprone:*</exclude>
                  <exclude>com.google.j2objc:*</exclude>
                  <exclude>org.codehaus.mojo:*</exclude>
                </excludes>
              </artifactSet>
              <relocations>
                <relocation>
                  <pattern>com.ethlo</pattern>
                  <shadedPattern>${inside}.com.ethlo</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>com.fasterxml</pattern>
                  <shadedPattern>${inside}.com.fasterxml</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>com.google</pattern>
                  <shadedPattern>${inside}.com.google</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>com.networknt</pattern>
                  <shadedPattern>${inside}.com.networknt</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>com.nimbusds</pattern>
                  <shadedPattern>${inside}.com.nimbusds</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>dev.stele.proto</pattern>
                  <shadedPattern>${inside}.dev.stele.proto</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>io.github.bucket4j</pattern>
                  <shadedPattern>${inside}.io.github.bucket4j</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>io.grpc</pattern>
                  <shadedPattern>${inside}.io.grpc</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>io.micrometer</pattern>
                  <shadedPattern>${inside}.io.micrometer</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>io.netty</pattern>
                  <shadedPattern>${inside}.io.netty</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>io.opentelemetry</pattern>
                  <shadedPattern>${inside}.io.opentelemetry</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>io.perfmark</pattern>
                  <shadedPattern>${inside}.io.perfmark</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>io.prometheus</pattern>
                  <shadedPattern>${inside}.io.prometheus</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>org.HdrHistogram</pattern>
                  <shadedPattern>${inside}.org.HdrHistogram</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>org.slf4j</pattern>
                  <shadedPattern>${inside}.org.slf4j</shadedPattern>
                </relocation>
                <relocation>
                  <!-- This system property names a provider for the application's SLF4J. -->
                  <pattern>slf4j.provider</pattern>
                  <shadedPattern>${inside}.slf4j.provider</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>org.yaml</pattern>
                  <shadedPattern>${inside}.org.yaml</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>tools.jackson</pattern>
                  <shadedPattern>${inside}.tools.jackson</shadedPattern>
                </relocation>
                <relocation>
                  <!-- The first match wins. An exclusion below would be a slow glob match for most names in every class. -->
                  <pattern>org.apache.ratis.thirdparty</pattern>
                  <shadedPattern>org.apache.ratis.thirdparty</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>org.apache.ratis</pattern>
                  <shadedPattern>${inside}.org.apache.ratis</shadedPattern>
                </relocation>
                <relocation>
                  <!-- The messages of the JSON Schema validator differ between its versions. -->
                  <pattern>jsv-messages</pattern>
                  <shadedPattern>stele-jsv-messages</shadedPattern>
                </relocation>
              </relocations>
              <filters>
                <filter>
                  <artifact>dev.stele:*</artifact>
                  <excludes>
                    <exclude>dev/stele/embedded/logging/ApplicationLogger.class</exclude>
                    <exclude>dev/stele/server/boot/NodeMeters.class</exclude>
                    <!-- These go into stele-testing. -->
                    <exclude>dev/stele/server/testing/**</exclude>
                  </excludes>
                </filter>
                <!-- What a node never uses would double the size and the time of this step. Netty falls back to NIO. -->
                <filter>
                  <artifact>com.google.api.grpc:*</artifact>
                  <includes>
                    <include>com/google/rpc/*.class</include>
                  </includes>
                </filter>
                <filter>
                  <artifact>*:*</artifact>
                  <excludes>
                    <exclude>**/*.proto</exclude>
                    <exclude>**/module-info.class</exclude>
                    <exclude>META-INF/*LICENSE*</exclude>
                    <exclude>META-INF/*NOTICE*</exclude>
                    <exclude>META-INF/DEPENDENCIES</exclude>
                    <exclude>META-INF/INDEX.LIST</exclude>
                    <exclude>META-INF/*.properties</exclude>
                    <exclude>META-INF/*.kotlin_module</exclude>
                    <exclude>META-INF/MANIFEST.MF</exclude>
                    <exclude>META-INF/license/**</exclude>
                    <exclude>META-INF/maven/**</exclude>
                    <exclude>META-INF/native*/**</exclude>
                    <exclude>META-INF/proguard/**</exclude>
                    <exclude>META-INF/versions/**</exclude>
                    <exclude>META-INF/services/reactor.*</exclude>
                    <exclude>META-INF/services/io.micrometer.*</exclude>
                    <exclude>THIRD-PARTY.txt</exclude>
                    <exclude>ratis-version.properties</exclude>
                    <exclude>com/google/common/graph/**</exclude>
                    <exclude>com/google/protobuf/compiler/**</exclude>
                    <exclude>io/github/bucket4j/distributed/jdbc/**</exclude>
                    <!-- A regex must have no slash or backslash: the plugin turns both into the platform's separator. -->
                    <exclude>%regex[io.micrometer.core.instrument.binder.(?!jvm|system)[a-z].*]</exclude>
                    <exclude>io/grpc/binarylog/**</exclude>
                    <exclude>io/grpc/channelz/**</exclude>
                    <exclude>io/netty/handler/codec/compression/**</exclude>
                    <exclude>io/netty/handler/codec/http/multipart/**</exclude>
                    <exclude>io/netty/handler/codec/http/websocketx/**</exclude>
                    <exclude>io/netty/handler/codec/socks*/**</exclude>
                    <exclude>io/netty/handler/codec/spdy/**</exclude>
                  </excludes>
                </filter>
              </filters>
              <transformers>
                <transformer implementation="org.apache.maven.plugins.shade.resource.ServicesResourceTransformer"/>
                <!-- The node reports this version. -->
                <transformer implementation="org.apache.maven.plugins.shade.resource.ManifestResourceTransformer">
                  <manifestEntries>
                    <Implementation-Version>${project.version}</Implementation-Version>
                    <Automatic-Module-Name>${automatic.module.name}</Automatic-Module-Name>
                  </manifestEntries>
                </transformer>
                <!-- These use the application's Micrometer and SLF4J, so they are copied without relocation. -->
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>dev/stele/server/boot/NodeMeters.class</resource>
                  <file>${project.basedir}/../target/classes/dev/stele/server/boot/NodeMeters.class</file>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>dev/stele/embedded/logging/ApplicationLogger.class</resource>
                  <file>${project.build.outputDirectory}/dev/stele/embedded/logging/ApplicationLogger.class</file>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>META-INF/services/${inside}.org.slf4j.spi.SLF4JServiceProvider</resource>
                  <file>${project.basedir}/src/main/shade/slf4j-provider</file>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>META-INF/LICENSE.txt</resource>
                  <file>${project.basedir}/../../LICENSE</file>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>META-INF/NOTICE.txt</resource>
                  <file>${project.basedir}/src/main/notices/NOTICE.txt</file>
                </transformer>
              </transformers>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
