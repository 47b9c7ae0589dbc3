@echo off
rem SPDX-License-Identifier: Apache-2.0
rem Starts the Stele CLI on Windows. In a source tree, its first use builds Stele; after a change to the sources, run
rem "mvn -Dfast package". In an archive it is bin\stele.cmd, beside lib\.
rem
rem   STELE_JAVA         the java to run (default: the one in JAVA_HOME, then on the PATH)
rem   STELE_JAVA_OPTS    more JVM flags, which override this script's
rem   STELE_SERVER_HEAP  heap size of "stele server" (default: 256m)
rem   STELE_NO_BUILD     not empty: never build
setlocal EnableExtensions DisableDelayedExpansion
set "STELE_LAUNCHER=%~f0"
set "_stele_home=%~dp0"
if "%~1"=="bench" goto needs_linux
if "%~1"=="jepsen" goto needs_linux

set "_stele_java=java"
if defined JAVA_HOME set "_stele_java=%JAVA_HOME:"=%\bin\java.exe"
if defined STELE_JAVA set "_stele_java=%STELE_JAVA:"=%"
rem Java 24 and older reject this option.
"%_stele_java%" -XX:+UseCompactObjectHeaders -version <nul >nul 2>&1
if not "%errorlevel%"=="0" goto no_java

set "_stele_lib=%_stele_home%..\lib"
if not exist "%_stele_home%pom.xml" goto run
set "_stele_lib=%_stele_home%cli\target\stele\lib"
if defined STELE_NO_BUILD goto run
rem Maven copies the libraries last.
if exist "%_stele_lib%\stele-server-*.jar" goto run
echo stele: building (first use; a minute or two when Maven has to download) 1>&2
pushd "%_stele_home%"
call mvn -B -q -Dfast -Dunshaded -pl cli -am package <nul 1>&2
set "_stele_built=%errorlevel%"
popd
if not "%_stele_built%"=="0" goto build_failed

:run
set "_stele_jar="
if not exist "%_stele_lib%" goto not_built
pushd "%_stele_lib%"
for %%j in (stele-cli-*.jar) do set "_stele_jar=%%j"
popd
if not defined _stele_jar goto not_built
set "_stele_heap=256m"
if defined STELE_SERVER_HEAP set "_stele_heap=%STELE_SERVER_HEAP%"
set "_stele_flags=--enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow -Dfile.encoding=UTF-8"
if "%~1"=="server" set "_stele_flags=%_stele_flags% -Xmx%_stele_heap% -XX:+ExitOnOutOfMemoryError"
"%_stele_java%" %_stele_flags% %STELE_JAVA_OPTS% -cp "%_stele_lib%\%_stele_jar%" dev.stele.cli.Main %*
exit /b %errorlevel%

:needs_linux
echo stele: 'stele %~1' needs Linux 1>&2
exit /b 2
:no_java
echo stele: "%_stele_java%" is not Java 25 or newer. Install JDK 25 from https://adoptium.net. 1>&2
if defined STELE_JAVA echo Then set STELE_JAVA to its bin\java.exe. 1>&2
if not defined STELE_JAVA echo Then set JAVA_HOME to its directory. 1>&2
exit /b 2
:build_failed
echo stele: the build failed. It needs JDK 25 or newer, and Maven 3.10 or newer on the PATH. 1>&2
exit /b 2
:not_built
echo stele: Stele is not built: "%_stele_lib%" has no stele-cli jar. In a source tree, run "mvn -Dfast package". 1>&2
exit /b 2
