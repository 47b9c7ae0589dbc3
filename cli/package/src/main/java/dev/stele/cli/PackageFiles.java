// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.Enumeration;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import picocli.CommandLine;
import picocli.CommandLine.Help.Ansi;

/**
 * Writes what a package has beside the program: the manual page, completions, the protocol, and the
 * licences of the libraries. It asks the commands themselves, so all of it is as old as they are.
 */
public final class PackageFiles {
  private static final Pattern LICENSE =
      Pattern.compile(
          "(META-INF/(resources/.+/)?)?([\\w-]+-)?(LICEN[SC]E|NOTICE|COPYING)[^/]*",
          Pattern.CASE_INSENSITIVE);

  /** The public protocol, and its one import that protoc does not bring. */
  private static final Pattern PROTOCOL =
      Pattern.compile("(stele/v1/\\w+|google/rpc/status)\\.proto");

  private PackageFiles() {}

  /** Takes the folder of the libraries, and the one to write to. */
  public static void main(String[] args) throws IOException {
    Path out = Path.of(args[1]);
    write(out.resolve("man/man1/stele.1"), manual());
    write(out.resolve("completions/stele.bash"), printed("completion", "bash"));
    write(out.resolve("completions/stele.zsh"), printed("completion", "zsh"));
    copyLicenses(Path.of(args[0]), out.resolve("licenses"));
    copyProtocol(Path.of(args[0]), out.resolve("proto"));
  }

  private static void write(Path file, String text) throws IOException {
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }

  private static Terminal terminal(PrintStream out) {
    return new Terminal(
        out,
        System.err,
        new ByteArrayInputStream(new byte[0]),
        Map.of(),
        Path.of(""),
        false,
        (String endpoints, Duration timeout) -> {
          throw new IllegalStateException("no command here asks a store");
        });
  }

  private static String printed(String... command) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(bytes, true, StandardCharsets.UTF_8);
    int code = Cli.run(terminal(out), command);
    if (code != ExitCode.OK) {
      throw new IllegalStateException(String.join(" ", command) + " ended with " + code);
    }
    return bytes.toString(StandardCharsets.UTF_8);
  }

  /** The help of all commands, one after the other. */
  static String manual() {
    CommandLine root = Cli.commands(terminal(System.err));
    StringBuilder page = new StringBuilder(".TH STELE 1\n.SH NAME\nstele \\- ");
    page.append(escape(String.join(" ", root.getCommandSpec().usageMessage().header())))
        .append("\n.SH DESCRIPTION\n");
    appendUsage(page, root);
    page.append(".SH COMMANDS\n");
    appendBelow(page, root);
    page.append(".SH FILES\n.nf\n")
        .append(
            "/etc/stele/server.yaml    the node's configuration, where a package installed it\n")
        .append("/var/lib/stele            its data\n.fi\n");
    return page.toString();
  }

  private static void appendBelow(StringBuilder page, CommandLine parent) {
    for (CommandLine command : parent.getSubcommands().values()) {
      if (!command.getCommandSpec().usageMessage().hidden()) {
        page.append(".SS ").append(escape(command.getCommandSpec().qualifiedName())).append('\n');
        appendUsage(page, command);
        appendBelow(page, command);
      }
    }
  }

  private static void appendUsage(StringBuilder page, CommandLine command) {
    command.setUsageHelpAutoWidth(false);
    command.setUsageHelpWidth(80);
    page.append(".nf\n").append(escape(command.getUsageMessage(Ansi.OFF))).append(".fi\n");
  }

  /**
   * A backslash begins roff's escapes, and a dot or a quote at the start of a line its requests.
   */
  private static String escape(String text) {
    return text.replace("\\", "\\e").replace("-", "\\-").replaceAll("(?m)^(?=[.'])", "\\\\&");
  }

  static void copyProtocol(Path lib, Path out) throws IOException {
    try (DirectoryStream<Path> jars =
        Files.newDirectoryStream(lib, "{stele-proto,proto-google}-*.jar")) {
      for (Path jar : jars) {
        try (ZipFile zip = new ZipFile(jar.toFile())) {
          for (ZipEntry entry : Collections.list(zip.entries())) {
            if (PROTOCOL.matcher(entry.getName()).matches()) {
              byte[] text = zip.getInputStream(entry).readAllBytes();
              write(out.resolve(entry.getName()), new String(text, StandardCharsets.UTF_8));
            }
          }
        }
      }
    }
  }

  private static void copyLicenses(Path lib, Path out) throws IOException {
    Map<String, Path> jars = new TreeMap<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(lib, "*.jar")) {
      files.forEach(jar -> jars.put(jar.getFileName().toString(), jar));
    }
    for (Map.Entry<String, Path> jar : jars.entrySet()) {
      try (ZipFile zip = new ZipFile(jar.getValue().toFile())) {
        Enumeration<? extends ZipEntry> entries = zip.entries();
        while (entries.hasMoreElements()) {
          ZipEntry entry = entries.nextElement();
          if (!entry.isDirectory() && LICENSE.matcher(entry.getName()).matches()) {
            String name = entry.getName().replaceFirst(".*/", "").toLowerCase(Locale.ROOT);
            Path file = out.resolve(jar.getKey().replace(".jar", "")).resolve(name);
            Files.createDirectories(file.getParent());
            Files.write(file, zip.getInputStream(entry).readAllBytes());
          }
        }
      }
    }
  }
}
