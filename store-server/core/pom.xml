<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!--
  A module of its own, so that the compiler rejects any use of a library or of the rest of the server. Its tests are in
  stele-server, where they share their fixtures with the tests of the storage.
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

  <artifactId>stele-core</artifactId>
  <name>Stele: core</name>
  <description>The deterministic rules of a Stele node, and the interfaces that the server implements around them.</description>

  <properties>
    <automatic.module.name>dev.stele.core</automatic.module.name>
    <nullaway.exempt>server.(core.auth|core.command|core.kind|core.model|core.view|lifecycle|port)</nullaway.exempt>
    <!-- The lifecycle's exploration gains from C2, but C2's default inlining would double its CPU time. -->
    <tests.inlining>-XX:InlineSmallCode=500 -XX:FreqInlineSize=100 -XX:MaxInlineLevel=6</tests.inlining>
    <tests.jvm>-XX:+UseSerialGC -Xms1g -Xmn512m ${tests.inlining} ${tests.common}</tests.jvm>
  </properties>

  <dependencies>
    <!-- Annotations, needed only to compile. -->
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
      <scope>provided</scope>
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
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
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
            <id>tests</id>
            <goals>
              <goal>test-jar</goal>
            </goals>
            <configuration>
              <!-- Also where no test is compiled: other modules depend on the file. -->
              <skip>false</skip>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
