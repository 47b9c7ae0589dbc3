# SPDX-License-Identifier: Apache-2.0
name: check

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * 6' # the long run

permissions:
  contents: read

concurrency:
  group: check-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # Each part of a run gets its own job. The scripts list the parts, so that none can be missing here.
  parts:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        run: |
          names=$(${{ github.event_name == 'schedule' && '.ci/record parts' || '.ci/run --parts' }})
          echo "names=$names" >>"$GITHUB_OUTPUT"

  check:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      # The tests mount loop devices and create network namespaces. --init reaps the nodes that they kill.
      options: --privileged --init --volume /dev:/dev
    steps:
      - name: Install what the actions need
        run: apt-get update -q && apt-get install -qy --no-install-recommends bzip2 ca-certificates curl git libatomic1
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # The upgrade test builds the latest release from the history.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: /root/.m2/repository
          # The lint job ends first, and would save a cache without the libraries.
          key: maven-${{ matrix.part == 'lint' && 'lint' || 'build' }}-${{ hashFiles('**/pom.xml') }}
          restore-keys: maven-build-
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Run the check
        run: |
          git config --global --add safe.directory "$PWD"
          .ci/run ${{ github.event_name == 'schedule' && '--long' || '' }} ${{ matrix.part }}
      - uses: actions/upload-artifact@v4
        if: startsWith(matrix.part, 'tests-')
        with:
          name: times-${{ matrix.part }}
          path: target/test-times.tsv
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: reports-${{ matrix.part }}
          path: |
            **/target/*-reports
            target/jepsen-*
            target/long-run

  # The README's two commands, with the system's bash 3.2 and BSD tools.
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - run: PATH=/bin:/usr/bin:$PATH ./stele demo
      - run: mvn -B -ntp verify
      - name: Test the launchers
        run: PATH=/bin:/usr/bin:$PATH mvn -B -ntp -Pci -pl cli -am test -Dtest=LauncherIT -Dsurefire.failIfNoSpecifiedTests=false

  # The README's two commands and its build on real Windows, which is stricter than Wine.
  windows:
    runs-on: windows-2025
    timeout-minutes: 45
    defaults:
      run:
        shell: cmd
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - run: .\stele.cmd demo
      - run: mvn -B -ntp -Dfast install
      - run: .ci/platforms native
        shell: bash
      - run: mvn -B -ntp verify

  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - run: ./stele demo
      - run: mvn -B -ntp verify
      - run: .ci/platforms native
