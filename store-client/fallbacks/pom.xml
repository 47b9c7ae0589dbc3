<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- README.txt says what these modules are for. -->
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>dev.stele</groupId>
    <artifactId>stele-parent</artifactId>
    <version>2.0.0-SNAPSHOT</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>

  <artifactId>stele-fallbacks</artifactId>
  <packaging>pom</packaging>
  <name>Stele: fallbacks</name>
  <description>Supplies a framework that Stele needs, unless the application brings its own version.</description>

  <modules>
    <module>client-1</module>
    <module>client-2</module>
    <module>client-3</module>
    <module>junit-1</module>
    <module>junit-2</module>
    <module>spring-1</module>
    <module>spring-2</module>
  </modules>

  <properties>
    <maven.test.skip>true</maven.test.skip>
  </properties>

  <build>
    <resources>
      <resource>
        <directory>${project.basedir}/..</directory>
        <includes>
          <include>README.txt</include>
        </includes>
        <targetPath>META-INF/${project.artifactId}</targetPath>
      </resource>
    </resources>
  </build>
</project>
