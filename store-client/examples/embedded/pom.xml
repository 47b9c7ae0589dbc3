<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- A project of its own, to copy from. README.md says how to run it. -->
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>example</groupId>
  <artifactId>machines</artifactId>
  <version>1</version>

  <properties>
    <stele.version>1.1.0-SNAPSHOT</stele.version>
    <spring-boot.version>3.5.16</spring-boot.version>
    <maven.compiler.release>17</maven.compiler.release>
    <maven.compiler.parameters>true</maven.compiler.parameters>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>org.springframework.boot</groupId>
        <artifactId>spring-boot-dependencies</artifactId>
        <version>${spring-boot.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>dev.stele</groupId>
        <artifactId>stele-bom</artifactId>
        <version>${stele.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-spring-boot-starter</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.stele</groupId>
      <artifactId>stele-embedded</artifactId>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-starter-web</artifactId>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-starter-actuator</artifactId>
    </dependency>
  </dependencies>

  <build>
    <finalName>machines</finalName>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
      </plugin>
      <plugin>
        <groupId>org.springframework.boot</groupId>
        <artifactId>spring-boot-maven-plugin</artifactId>
        <version>${spring-boot.version}</version>
        <executions>
          <execution>
            <goals>
              <goal>repackage</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- -Dstele.repository=file:///PATH/maven takes Stele from the directory of a release. -->
    <profile>
      <id>release-directory</id>
      <activation>
        <property>
          <name>stele.repository</name>
        </property>
      </activation>
      <repositories>
        <repository>
          <id>stele</id>
          <url>${stele.repository}</url>
        </repository>
      </repositories>
    </profile>
    <!-- -Drocksdb.platform=linux64 keeps only that platform's RocksDB. -->
    <profile>
      <id>one-platform</id>
      <activation>
        <property>
          <name>rocksdb.platform</name>
        </property>
      </activation>
      <dependencies>
        <dependency>
          <groupId>dev.stele</groupId>
          <artifactId>stele-embedded</artifactId>
          <exclusions>
            <exclusion>
              <groupId>org.rocksdb</groupId>
              <artifactId>rocksdbjni</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
        <dependency>
          <groupId>org.rocksdb</groupId>
          <artifactId>rocksdbjni</artifactId>
          <version>11.8.1</version>
          <classifier>${rocksdb.platform}</classifier>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
