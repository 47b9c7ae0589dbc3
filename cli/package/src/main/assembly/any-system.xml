<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- For every system that has Java: native libraries of all of them are in it. -->
<assembly xmlns="http://maven.apache.org/ASSEMBLY/2.2.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
          xsi:schemaLocation="http://maven.apache.org/ASSEMBLY/2.2.0 http://maven.apache.org/xsd/assembly-2.2.0.xsd">
  <id>any-system</id>
  <formats>
    <format>tar.gz</format>
  </formats>
  <baseDirectory>${archive}</baseDirectory>
  <componentDescriptors>
    <componentDescriptor>src/main/assembly/files.xml</componentDescriptor>
  </componentDescriptors>
  <files>
    <file>
      <source>${project.basedir}/../../stele.cmd</source>
      <outputDirectory>bin</outputDirectory>
      <fileMode>0644</fileMode>
    </file>
  </files>
  <fileSets>
    <fileSet>
      <directory>${project.basedir}/../target/stele/lib</directory>
      <outputDirectory>lib</outputDirectory>
      <fileMode>0644</fileMode>
      <directoryMode>0755</directoryMode>
    </fileSet>
  </fileSets>
</assembly>
