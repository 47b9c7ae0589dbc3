<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.stele</groupId>
    <artifactId>stele-parent</artifactId>
    <version>2.0.0-SNAPSHOT</version>
  </parent>

  <artifactId>stele-client</artifactId>
  <name>Stele: Java client</name>
  <description>The Java client of Stele, with its own copies of gRPC and Protobuf inside.</description>

  <properties>
    <automatic.module.name>dev.stele.client</automatic.module.name>
    <nullaway.exempt>client|client.(auth|controller|error|informer|internal|internal.background|internal.call<!--
      -->|internal.claim|internal.codec|internal.concurrent|internal.controller|internal.facts|internal.lease<!--
      -->|internal.registry|internal.replica|internal.rollout|internal.transport|internal.watch|kind<!--
      -->|replica|rollout|snapshot)</nullaway.exempt>
    <inside>dev.stele.client.internal.inside</inside>
    <shaded-jar.phase>package</shaded-jar.phase>
    <!-- As on a server: the common pool and the client's own threads take their sizes from this. -->
    <tests.common-pool>-XX:ActiveProcessorCount=16</tests.common-pool>
  </properties>

  <dependencies>
    <!-- Inside the jar, under names of its own. Whoever takes the plain one names them too. -->
    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-proto</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-netty</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-protobuf</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-stub</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-util</artifactId>
      <optional>true</optional>
    </dependency>

    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-snapshot</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-tls</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <dependency>
      <groupId>io.micrometer</groupId>
      <artifactId>micrometer-observation</artifactId>
    </dependency>
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
    </dependency>
    <dependency>
      <groupId>tools.jackson.core</groupId>
      <artifactId>jackson-databind</artifactId>
    </dependency>
    <!-- Named here, so that the older annotations of a library's Jackson 2 are not nearer to the application. -->
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-annotations</artifactId>
    </dependency>
    <!-- For ControllerMeters alone. -->
    <dependency>
      <groupId>io.micrometer</groupId>
      <artifactId>micrometer-core</artifactId>
      <optional>true</optional>
    </dependency>

    <!-- Jackson 2, whose annotations Kinds.json must refuse. -->
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-databind</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.grpc</groupId>
      <artifactId>grpc-inprocess</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-core</artifactId>
      <scope>test</scope>
    </dependency>
    <!-- The in-memory store and the generators of commands. -->
    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-core</artifactId>
      <version>${project.version}</version>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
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
    <dependency>
      <groupId>net.jqwik</groupId>
      <artifactId>jqwik</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.tngtech.archunit</groupId>
      <artifactId>archunit-junit5</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.awaitility</groupId>
      <artifactId>awaitility</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <id>default-jar</id>
            <phase>${shaded-jar.phase}</phase>
            <configuration>
              <!-- The last build left a relocated one in its place. -->
              <forceCreation>true</forceCreation>
            </configuration>
          </execution>
          <execution>
            <id>plain</id>
            <goals>
              <goal>jar</goal>
            </goals>
            <configuration>
              <classifier>plain</classifier>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-shade-plugin</artifactId>
        <executions>
          <execution>
            <id>relocate</id>
            <phase>${shaded-jar.phase}</phase>
            <goals>
              <goal>shade</goal>
            </goals>
            <configuration>
              <!-- What is inside is optional above, so nobody gets it twice. -->
              <createDependencyReducedPom>false</createDependencyReducedPom>
              <artifactSet>
                <includes>
                  <include>dev.stele:stele-proto</include>
                  <include>io.grpc:*</include>
                  <include>io.netty:*</include>
                  <include>io.perfmark:perfmark-api</include>
                  <include>com.google.api.grpc:proto-google-common-protos</include>
                  <include>com.google.code.gson:gson</include>
                  <include>com.google.guava:guava</include>
                  <include>com.google.guava:failureaccess</include>
                  <include>com.google.protobuf:protobuf-java</include>
                </includes>
              </artifactSet>
              <relocations>
                <relocation>
                  <pattern>io.grpc</pattern>
                  <shadedPattern>${inside}.io.grpc</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>io.perfmark</pattern>
                  <shadedPattern>${inside}.io.perfmark</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>com.google</pattern>
                  <shadedPattern>${inside}.com.google</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>dev.stele.proto</pattern>
                  <shadedPattern>${inside}.dev.stele.proto</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>io.netty</pattern>
                  <shadedPattern>${inside}.io.netty</shadedPattern>
                </relocation>
              </relocations>
              <!-- Half of the libraries is never reached, and would double the size and the time that this takes. -->
              <filters>
                <filter>
                  <artifact>dev.stele:stele-client</artifact>
                  <excludes>
                    <exclude>META-INF/services/io.grpc.NameResolverProvider</exclude>
                    <exclude>dev/stele/client/internal/registry/StoreNameResolver.class</exclude>
                    <exclude>dev/stele/client/internal/registry/StoreNameResolver$Follower.class</exclude>
                    <exclude>dev/stele/client/internal/registry/StoreNameResolver$ResolvedHosts.class</exclude>
                    <exclude>dev/stele/client/internal/registry/StoreNameResolverProvider.class</exclude>
                  </excludes>
                </filter>
                <filter>
                  <artifact>dev.stele:stele-proto</artifact>
                  <includes>
                    <include>dev/stele/proto/v1/*.class</include>
                  </includes>
                </filter>
                <filter>
                  <artifact>com.google.api.grpc:*</artifact>
                  <includes>
                    <include>com/google/rpc/*.class</include>
                  </includes>
                </filter>
                <filter>
                  <artifact>com.google.code.gson:*</artifact>
                  <includes>
                    <include>com/google/**</include>
                  </includes>
                </filter>
                <filter>
                  <artifact>com.google.guava:*</artifact>
                  <includes>
                    <include>com/google/**</include>
                  </includes>
                  <excludes>
                    <exclude>com/google/common/cache/**</exclude>
                    <exclude>com/google/common/eventbus/**</exclude>
                    <exclude>com/google/common/graph/**</exclude>
                    <exclude>com/google/common/reflect/**</exclude>
                  </excludes>
                </filter>
                <filter>
                  <artifact>com.google.protobuf:*</artifact>
                  <includes>
                    <include>com/google/**</include>
                  </includes>
                  <excludes>
                    <exclude>com/google/protobuf/compiler/**</exclude>
                  </excludes>
                </filter>
                <filter>
                  <artifact>io.perfmark:*</artifact>
                  <includes>
                    <include>io/**</include>
                  </includes>
                </filter>
                <filter>
                  <artifact>io.grpc:*</artifact>
                  <includes>
                    <include>io/**</include>
                    <include>META-INF/services/io.grpc.*</include>
                  </includes>
                </filter>
                <filter>
                  <artifact>io.netty:*</artifact>
                  <includes>
                    <include>io/**</include>
                  </includes>
                  <excludes>
                    <exclude>io/netty/handler/codec/compression/**</exclude>
                    <exclude>io/netty/handler/codec/http/multipart/**</exclude>
                    <exclude>io/netty/handler/codec/http/websocketx/**</exclude>
                    <exclude>io/netty/handler/codec/rtsp/**</exclude>
                    <exclude>io/netty/handler/codec/socks*/**</exclude>
                    <exclude>io/netty/handler/codec/spdy/**</exclude>
                  </excludes>
                </filter>
              </filters>
              <transformers>
                <transformer implementation="org.apache.maven.plugins.shade.resource.ServicesResourceTransformer"/>
                <!-- What serves the application's own channels knows gRPC by the names that it has there. -->
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>META-INF/services/io.grpc.NameResolverProvider</resource>
                  <file>${project.build.outputDirectory}/META-INF/services/io.grpc.NameResolverProvider</file>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>dev/stele/client/internal/registry/StoreNameResolver$ResolvedHosts.class</resource>
                  <file>${project.build.outputDirectory}/dev/stele/client/internal/registry/StoreNameResolver$ResolvedHosts.class</file>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>dev/stele/client/internal/registry/StoreNameResolver.class</resource>
                  <file>${project.build.outputDirectory}/dev/stele/client/internal/registry/StoreNameResolver.class</file>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>dev/stele/client/internal/registry/StoreNameResolver$Follower.class</resource>
                  <file>${project.build.outputDirectory}/dev/stele/client/internal/registry/StoreNameResolver$Follower.class</file>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>dev/stele/client/internal/registry/StoreNameResolverProvider.class</resource>
                  <file>${project.build.outputDirectory}/dev/stele/client/internal/registry/StoreNameResolverProvider.class</file>
                </transformer>
                <!-- What the licences of the others ask for. -->
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>META-INF/LICENSE.txt</resource>
                  <file>${project.basedir}/../LICENSE</file>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>META-INF/NOTICE.txt</resource>
                  <file>src/main/notices/NOTICE.txt</file>
                </transformer>
              </transformers>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>build-version</id>
            <phase>none</phase>
          </execution>
          <execution>
            <!-- The descriptor names relocated classes, which exist only after shading. -->
            <id>module-info</id>
            <phase>${shaded-jar.phase}</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target>
                <property name="shaded" location="${project.build.directory}/${project.build.finalName}.jar"/>
                <property name="descriptor" location="${project.build.directory}/module"/>
                <exec executable="${java.home}/bin/javac" failonerror="true">
                  <arg line="-J-XX:TieredStopAtLevel=1 -nowarn --release ${maven.compiler.release} -d"/>
                  <arg file="${descriptor}"/>
                  <arg value="--patch-module"/>
                  <arg value="dev.stele.client=${shaded}"/>
                  <arg value="--module-path"/>
                  <arg path="${dev.stele:stele-snapshot:jar}:${dev.stele:stele-tls:jar}:${com.github.luben:zstd-jni:jar}:${io.grpc:grpc-api:jar}:${io.micrometer:micrometer-commons:jar}:${io.micrometer:micrometer-core:jar}:${io.micrometer:micrometer-observation:jar}:${org.jspecify:jspecify:jar}:${org.slf4j:slf4j-api:jar}:${tools.jackson.core:jackson-core:jar}:${tools.jackson.core:jackson-databind:jar}:${com.fasterxml.jackson.core:jackson-annotations:jar}"/>
                  <arg file="src/main/module/module-info.java"/>
                </exec>
                <exec executable="${java.home}/bin/jar" failonerror="true">
                  <arg line="-J-XX:TieredStopAtLevel=1 --update --date ${project.build.outputTimestamp} --file"/>
                  <arg file="${shaded}"/>
                  <arg value="-C"/>
                  <arg file="${descriptor}"/>
                  <arg value="module-info.class"/>
                </exec>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- For the launcher's build: the CLI uses only the plain jar. -->
    <profile>
      <id>unshaded</id>
      <activation>
        <property>
          <name>unshaded</name>
        </property>
      </activation>
      <properties>
        <shaded-jar.phase>none</shaded-jar.phase>
      </properties>
    </profile>
  </profiles>
</project>
