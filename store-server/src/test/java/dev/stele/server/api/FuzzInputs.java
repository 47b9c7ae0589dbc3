// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.FrameClient.DATA;
import static dev.stele.server.api.FrameClient.END_HEADERS;
import static dev.stele.server.api.FrameClient.END_STREAM;
import static dev.stele.server.api.FrameClient.HEADERS;
import static dev.stele.server.api.FrameClient.SETTINGS;
import static dev.stele.server.api.FrameClient.frame;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.primitives.Bytes;
import com.google.common.primitives.Ints;
import com.google.common.primitives.Longs;
import com.google.common.primitives.Shorts;
import com.google.protobuf.Message;
import dev.stele.proto.etcd.AuthGrpc;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.peer.v1.EtcdPeerGrpc;
import dev.stele.proto.peer.v1.EtcdRosterGrpc;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.PipelineGrpc;
import dev.stele.proto.v1.WatchGrpc;
import io.grpc.MethodDescriptor;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;

/**
 * Generates what a caller sends on one connection. Most parts of an input are valid, so that the
 * few invalid ones reach the later parsers.
 */
final class FuzzInputs {
  static final byte[] PREFACE = bytes("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

  /** The frame with which a caller asks the Raft listener for TLS. */
  static final byte[] RAFT_TLS = raftFrame(10, 0, new byte[0]);

  private static final int CONTINUATION = 9;
  private static final int FRAME_BYTES = 16 << 10;

  /** Methods that cannot remove or stop a node that admits every caller. */
  private static final List<MethodDescriptor<?, ?>> METHODS =
      Stream.concat(
              Stream.of(
                  HealthGrpc.getCheckMethod(),
                  ClusterGrpc.getHelloMethod(),
                  AuthGrpc.getAuthenticateMethod()),
              Stream.of(
                      FactsGrpc.getServiceDescriptor(),
                      WatchGrpc.getServiceDescriptor(),
                      PipelineGrpc.getServiceDescriptor(),
                      KVGrpc.getServiceDescriptor(),
                      PeerGrpc.getServiceDescriptor(),
                      EtcdPeerGrpc.getServiceDescriptor(),
                      EtcdRosterGrpc.getServiceDescriptor(),
                      ServerReflectionGrpc.getServiceDescriptor())
                  .<MethodDescriptor<?, ?>>flatMap(service -> service.getMethods().stream()))
          .toList();

  private static final List<String> PATHS =
      words(
          "/livez /readyz /health /version /metrics /console/ /v1/cluster/hello /v1/facts/get"
              + " /v1/facts/txn /v1/kv/desired/a /v3/kv/range /v3/kv/txn /v3/auth/authenticate");

  private static final List<String> HEADER_NAMES =
      words(
          ":method :path :authority :scheme :status :protocol accept authorization connection"
              + " content-encoding content-length content-type cookie expect grpc-encoding"
              + " grpc-timeout grpc-metadata-authorization grpc-trace-bin hasleader host if-match"
              + " if-none-match origin range stele-stages stele-timeout te token traceparent"
              + " transfer-encoding upgrade user-agent");

  private static final List<String> FORMATS =
      words("%900000000% %300000000s %2147483647% %1$900000000s %s%s%s%n %d % {} {0} ${a} $9\\");

  private static final List<String> NUMBERS =
      words("0 -1 +1 1e999999999 7fffffff ffffffff 2147483647 4294967296 99999999999999999999");

  private static final List<String> VALUES =
      words("chunked gzip identity trailers 100-continue close h2c * 99999999H 1n http://[ %ff%00");

  /** Repeated, these make a recursive parser or a regular expression go deep. */
  private static final List<String> UNITS = words("[ {\"a\": ( a. a/ ../ a, a=b& %25 9 \\ \u00ff");

  private static final List<Integer> LENGTHS =
      List.of(0, 1, -1, 255, 16_385, 65_536, 0xff_ffff, 4 << 20, 1 << 30, 0x7fff_ffff, 0x8000_0000);

  private final Random random;
  private final RandomMessages messages;

  FuzzInputs(long seed) {
    random = new Random(seed);
    messages =
        new RandomMessages(
            Stream.concat(FORMATS.stream(), Stream.of("", "desired/a", "desired/")).toList(), 1);
  }

  private static List<String> words(String text) {
    return List.of(text.split(" ", -1));
  }

  static byte[] bytes(String text) {
    return text.getBytes(ISO_8859_1);
  }

  boolean oneIn(int count) {
    return random.nextInt(count) == 0;
  }

  private <T> T any(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private byte[] noise(int most) {
    byte[] noise = new byte[random.nextInt(most + 1)];
    random.nextBytes(noise);
    return noise;
  }

  private String text() {
    return switch (random.nextInt(8)) {
      case 0, 1 -> any(List.of("", "A", "a ", "\0")) + any(FORMATS);
      case 2 -> any(NUMBERS);
      case 3 -> any(VALUES);
      case 4 -> repeated(any(UNITS), any(List.of(300, 7_000, 15_000, 20_000)));
      case 5 -> new String(noise(12), ISO_8859_1);
      case 6 -> "Bearer " + base64(json()) + "." + base64(json()) + ".AAAA";
      default -> any(VALUES) + any(List.of(",", ";", " ", "\t", "\r", "\n", "\0")) + any(VALUES);
    };
  }

  private static String repeated(String unit, int length) {
    return unit.repeat(length / unit.length());
  }

  private static String base64(String text) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes(text));
  }

  private String mostly(String valid) {
    return oneIn(12) ? text() : valid;
  }

  private int mostly(int valid) {
    return oneIn(12) ? any(LENGTHS) : valid;
  }

  private String json() {
    String name = any(words("key name alg success read"));
    return switch (random.nextInt(5)) {
      case 0 -> "{}";
      case 1 -> "{\"" + name + "\":" + any(NUMBERS) + "}";
      case 2 -> "{\"" + name + "\":" + repeated(any(UNITS), 5_000);
      case 3 -> repeated("{\"success\":[{\"request_txn\":", 5_000);
      default -> "{\"" + mostly(name) + "\":\"" + any(FORMATS) + "\"}";
    };
  }

  private String target() {
    String path = any(PATHS);
    return switch (random.nextInt(8)) {
      case 0 -> path + text();
      case 1 -> path + "?" + mostly(any(words("key limit prefix read.mode"))) + "=" + text();
      case 2 -> "http://" + mostly("localhost") + path;
      default -> mostly(path);
    };
  }

  /** Sometimes flips bits, overwrites a length, or drops the end. */
  private byte[] damaged(byte[] valid, int oneIn) {
    if (valid.length < Integer.BYTES || !oneIn(oneIn)) {
      return valid;
    }
    byte[] copy = valid.clone();
    int at = random.nextInt(valid.length - Integer.BYTES + 1);
    switch (random.nextInt(3)) {
      case 0 -> copy[at] ^= (byte) (1 << random.nextInt(8));
      case 1 -> ByteBuffer.wrap(copy).putInt(at, any(LENGTHS));
      default -> copy = Arrays.copyOf(copy, at);
    }
    return copy;
  }

  /** Divides an input into two writes. */
  private List<byte[]> split(byte[] all) {
    int at = oneIn(3) ? random.nextInt(all.length + 1) : all.length;
    return List.of(Arrays.copyOf(all, at), Arrays.copyOfRange(all, at, all.length));
  }

  List<byte[]> http1() {
    StringBuilder out = new StringBuilder();
    for (int requests = 1 + random.nextInt(3); requests > 0; requests--) {
      out.append(mostly(any(words("GET GET POST POST PUT HEAD OPTIONS"))))
          .append(" " + target() + " " + mostly("HTTP/1.1") + "\r\n")
          .append("Host: " + mostly("localhost") + "\r\n")
          .append("Content-Type: " + mostly("application/json") + "\r\n");
      for (int more = random.nextInt(3); more > 0; more--) {
        String line = mostly(any(HEADER_NAMES)) + ": " + text() + "\r\n";
        out.append(line.repeat(line.length() < 100 && oneIn(10) ? 150 : 1));
      }
      String body = json();
      if (oneIn(2)) {
        out.append("Content-Length: " + mostly(body.length()) + "\r\n\r\n" + body);
      } else {
        out.append("Transfer-Encoding: " + mostly("chunked") + "\r\n\r\n")
            .append(mostly(Integer.toHexString(mostly(body.length()))))
            .append(oneIn(4) ? ";" + text() : "")
            .append("\r\n" + body + mostly("\r\n") + "0\r\n")
            .append(oneIn(4) ? mostly("Trailer") + ": " + text() + "\r\n\r\n" : "\r\n");
      }
    }
    return split(damaged(bytes(out.toString()), 6));
  }

  List<byte[]> http2() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.writeBytes(damaged(PREFACE, 40));
    out.writeBytes(frame(SETTINGS, 0, 0, oneIn(4) ? setting() : new byte[0]));
    int streams = 1 + random.nextInt(3);
    for (int stream = 1; stream < 2 * streams; stream += 2) {
      request(out, oneIn(30) ? any(LENGTHS) : stream);
      if (oneIn(3)) {
        byte[] frame = controlFrame(stream);
        for (int copies = frame.length < 32 && oneIn(8) ? 1_200 : 1; copies > 0; copies--) {
          out.writeBytes(frame);
        }
      }
    }
    return split(damaged(out.toByteArray(), 8));
  }

  private byte[] setting() {
    return Bytes.concat(
        Shorts.toByteArray((short) random.nextInt(10)), Ints.toByteArray(any(LENGTHS)));
  }

  /** A frame of any type, whose payload usually has the size that its type requires. */
  private byte[] controlFrame(int stream) {
    int type = random.nextInt(12);
    byte[] number = Ints.toByteArray(oneIn(2) ? stream : any(LENGTHS));
    byte[] payload =
        switch (type) {
          case 2 -> Bytes.concat(number, new byte[1]);
          case FrameClient.RESET, 8 -> number;
          case SETTINGS -> setting();
          case FrameClient.PING -> Bytes.concat(number, number);
          case FrameClient.GO_AWAY -> Bytes.concat(number, number, bytes(any(FORMATS)));
          default -> noise(20);
        };
    boolean isOfConnection = type == SETTINGS || type == FrameClient.PING || oneIn(4);
    return frame(
        type,
        oneIn(4) ? random.nextInt(256) : 0,
        mostly(isOfConnection ? 0 : stream),
        damaged(payload, 8));
  }

  private void request(ByteArrayOutputStream out, int stream) throws IOException {
    MethodDescriptor<?, ?> method = any(METHODS);
    boolean isGrpc = !oneIn(4);
    boolean isCompressed = isGrpc && oneIn(5);
    List<byte[]> fields = new ArrayList<>();
    fields.add(field(":method", mostly(isGrpc || oneIn(2) ? "POST" : "GET")));
    fields.add(field(":scheme", "http"));
    fields.add(field(":path", isGrpc ? mostly("/" + method.getFullMethodName()) : target()));
    fields.add(field(":authority", mostly("localhost")));
    fields.add(field("content-type", mostly(isGrpc ? "application/grpc" : "application/json")));
    if (isCompressed) {
      fields.add(field("grpc-encoding", "gzip"));
    }
    while (oneIn(2)) {
      fields.add(oneIn(5) ? tableInstruction() : extraField());
    }
    byte[] block = damaged(Bytes.concat(fields.toArray(byte[][]::new)), 12);
    frames(out, HEADERS, stream, block);
    frames(out, DATA, stream, isGrpc ? grpcMessage(method, isCompressed) : bytes(json()));
    if (oneIn(8)) {
      out.writeBytes(frame(HEADERS, END_HEADERS | END_STREAM, stream, extraField()));
    } else if (!oneIn(8)) {
      out.writeBytes(frame(DATA, END_STREAM, stream, new byte[0]));
    }
  }

  /** Writes {@code payload} in frames of a valid size. */
  private void frames(ByteArrayOutputStream out, int type, int stream, byte[] payload) {
    int at = 0;
    do {
      int end = Math.min(payload.length, at + (oneIn(4) ? 1 + random.nextInt(64) : FRAME_BYTES));
      boolean endsBlock = type == HEADERS && end == payload.length;
      out.writeBytes(
          frame(
              type == HEADERS && at > 0 ? CONTINUATION : type,
              (endsBlock ? END_HEADERS : 0) | (oneIn(40) ? random.nextInt(256) : 0),
              stream,
              Arrays.copyOfRange(payload, at, end)));
      at = end;
    } while (at < payload.length);
  }

  private byte[] extraField() {
    return oneIn(3) ? field(text(), "x") : field(any(HEADER_NAMES), text());
  }

  /** A literal field, which may enter the dynamic table (RFC 7541, 6.2). */
  private byte[] field(String name, String value) {
    return Bytes.concat(new byte[] {(byte) (oneIn(2) ? 0x40 : 0)}, literal(name), literal(value));
  }

  private byte[] literal(String text) {
    // The high bit claims that the text is Huffman coded.
    return Bytes.concat(
        hpackInteger(oneIn(200) ? 0x80 : 0, 0x7f, oneIn(200) ? any(LENGTHS) : text.length()),
        bytes(text));
  }

  /** Resizes the dynamic table, or refers to one of its fields once or very often. */
  private byte[] tableInstruction() {
    return oneIn(3)
        ? hpackInteger(0x20, 0x1f, any(LENGTHS))
        : bytes(
            new String(hpackInteger(0x80, 0x7f, mostly(random.nextInt(66))), ISO_8859_1)
                .repeat(oneIn(3) ? 2_000 : 1));
  }

  /** RFC 7541, 5.1. */
  private static byte[] hpackInteger(int flags, int mask, int unsigned) {
    long rest = Integer.toUnsignedLong(unsigned);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(flags | (int) Math.min(rest, mask));
    if (rest >= mask) {
      for (rest -= mask; rest >= 0x80; rest >>>= 7) {
        out.write((int) (rest | 0x80));
      }
      out.write((int) rest);
    }
    return out.toByteArray();
  }

  private byte[] grpcMessage(MethodDescriptor<?, ?> method, boolean isCompressed)
      throws IOException {
    var marshaller = (MethodDescriptor.PrototypeMarshaller<?>) method.getRequestMarshaller();
    Message prototype = (Message) marshaller.getMessagePrototype();
    byte[] message =
        switch (random.nextInt(8)) {
          // Protobuf groups that are nested, and a field that claims to have 2 GiB.
          case 0 -> bytes("\u000b".repeat(15_000));
          case 1 -> bytes("\n\u00ff\u00ff\u00ff\u00ff\u0007");
          default -> messages.next(prototype.getDescriptorForType(), random, 3).toByteArray();
        };
    if (isCompressed) {
      message = gzip(oneIn(8) ? new byte[5 << 20] : message);
    }
    return Bytes.concat(
        new byte[] {(byte) mostly(isCompressed ? 1 : 0)},
        Ints.toByteArray(mostly(message.length)),
        damaged(message, 5));
  }

  static byte[] gzip(byte[] plain) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (GZIPOutputStream zip = new GZIPOutputStream(out)) {
      zip.write(plain);
    }
    return out.toByteArray();
  }

  /**
   * @param group the id of the node's Raft group, so that a claim passes the first check
   */
  List<byte[]> raft(String group) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    do {
      byte[] claim =
          Bytes.concat(
              new byte[] {(byte) mostly(1)},
              utf(oneIn(4) ? text() : group),
              utf(oneIn(2) ? text() : "n1"),
              utf(oneIn(4) ? text() : "n0"),
              new byte[oneIn(8) ? random.nextInt(100) : 64]);
      byte[] frame = raftFrame(oneIn(3) ? random.nextInt(16) : 2, any(LENGTHS), claim);
      ByteBuffer.wrap(frame).putInt(mostly(frame.length - Integer.BYTES));
      out.writeBytes(damaged(frame, 4));
    } while (oneIn(3));
    return split(out.toByteArray());
  }

  private byte[] utf(String text) {
    return Bytes.concat(Shorts.toByteArray((short) mostly(text.length())), bytes(text));
  }

  private static byte[] raftFrame(int kind, long call, byte[] payload) {
    return Bytes.concat(
        Ints.toByteArray(1 + Long.BYTES + payload.length),
        new byte[] {(byte) kind},
        Longs.toByteArray(call),
        payload);
  }

  /** A ClientHello, and the records after it. In TLS 1.2 a node parses those without any key. */
  List<byte[]> tls() throws GeneralSecurityException, IOException {
    SSLEngine engine = SSLContext.getDefault().createSSLEngine("node.example", 1);
    engine.setUseClientMode(true);
    engine.setEnabledProtocols(new String[] {oneIn(3) ? "TLSv1.3" : "TLSv1.2"});
    ByteBuffer hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
    engine.wrap(ByteBuffer.allocate(0), hello);
    ByteArrayOutputStream records = new ByteArrayOutputStream();
    do {
      byte[] body = oneIn(2) ? certificates() : noise(80);
      int type = oneIn(2) ? 11 : random.nextInt(26);
      byte[] message = Bytes.concat(new byte[] {(byte) type}, sized(body));
      for (int at = 0; at < message.length; at += FRAME_BYTES) {
        int length = Math.min(FRAME_BYTES, message.length - at);
        records.writeBytes(new byte[] {(byte) (oneIn(4) ? 20 + random.nextInt(5) : 22), 3, 3});
        records.writeBytes(Shorts.toByteArray((short) mostly(length)));
        records.write(message, at, length);
      }
    } while (oneIn(3));
    return List.of(
        damaged(Arrays.copyOf(hello.array(), hello.position()), 2), records.toByteArray());
  }

  /** A chain of one certificate, whose DER is deeply nested or claims to have 2 GiB. */
  private byte[] certificates() {
    String der =
        oneIn(2)
            ? "0\u0080".repeat(any(List.of(10, 16_000)))
            : "0\u0084\u007f\u00ff\u00ff\u00ff" + text();
    return sized(sized(bytes(der)));
  }

  /** {@code body} after a length of three bytes. */
  private byte[] sized(byte[] body) {
    return Bytes.concat(Arrays.copyOfRange(Ints.toByteArray(mostly(body.length)), 1, 4), body);
  }
}
