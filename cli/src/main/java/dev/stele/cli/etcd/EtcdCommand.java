// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import picocli.CommandLine.Command;

/** {@code stele etcd}. */
@Command(
    name = "etcd",
    header = "Migrate from etcd, or run in its place.",
    subcommands = {EtcdImportCommand.class, EtcdServeCommand.class})
public final class EtcdCommand {}
