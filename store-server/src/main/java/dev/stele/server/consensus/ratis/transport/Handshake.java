// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.common.NodeTls;
import dev.stele.server.common.NodeTls.Mode;
import dev.stele.server.consensus.ratis.transport.FrameCodec.FrameKind;
import dev.stele.server.consensus.ratis.transport.FrameCodec.Io;
import dev.stele.server.consensus.ratis.transport.InboundConnections.InboundConnection;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.RaftIds;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsContext.Peer;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandler;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.ReferenceCountUtil;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import javax.net.ssl.SSLEngine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The mutual authentication at the start of a connection. Both nodes prove that they know the
 * cluster secret without revealing it: each answers the other's nonce with an HMAC (RFC 2104) over
 * both nonces, both ids, the group and its own role, so that a proof is not valid anywhere else.
 *
 * <p>The ids are {@link RaftIds}, so a connection reaches only the incarnation that it is meant
 * for.
 *
 * <p>Later traffic is neither signed nor encrypted, unless the two nodes first agree on TLS. The
 * called node offers TLS in the call number of its challenge, and {@link Inquiries} in its nonce.
 *
 * @param group id of the Raft group
 */
record Handshake(PeerIdentity identity, String group) {
  /** Bytes of a nonce. */
  static final int NONCE_BYTES = 32;

  /** The version of the protocol on these connections. */
  static final int VERSION = 1;

  /** The call number of a challenge whose sender accepts TLS. */
  static final long TLS_OFFERED = 1;

  /** The call number of a welcome. Without it, release 1.2.0 sends no {@link FrameKind#TERM}. */
  static final long TERM_ANSWERED = 1;

  /** The call number of a claim. Without it, release 1.2.0 sends no {@link FrameKind#PROGRESS}. */
  static final long PROGRESS_WANTED = 1;

  /**
   * Begins the nonce of a node that serves {@link Purpose#INQUIRY}. Release 1.2.0 compares each
   * call number of a handshake as a whole, so none has room for another capability.
   */
  private static final ByteString ANSWERS_INQUIRIES = ByteString.copyFromUtf8("inquire1");

  private static final String ALGORITHM = "HmacSHA256";
  private static final SecureRandom RANDOM = new SecureRandom();

  /** Which side made a proof. This prevents reflecting a proof back to the node that made it. */
  enum Part {
    CALLER,
    CALLED
  }

  /** What a connection is for. The caller's frames of the handshake have its call number. */
  enum Purpose {
    RAFT(PROGRESS_WANTED, FrameCodec.MAX_BYTES),
    INQUIRY(2, Inquiries.MAX_BYTES);

    final long number;
    final int maxFrameBytes;

    Purpose(long number, int maxFrameBytes) {
      this.number = number;
      this.maxFrameBytes = maxFrameBytes;
    }

    static Purpose of(long number) {
      return number == INQUIRY.number ? INQUIRY : RAFT;
    }

    /** A node answers and asks questions even while it avoids Raft. */
    void require(TransportSettings settings) throws IOException {
      if (this == RAFT) {
        settings.history().requireRaft();
      }
    }
  }

  /** The owner of an outbound connection. Its methods run on that connection's loop. */
  interface Caller {
    /** Handles the frames of an authenticated peer. */
    ChannelInboundHandler answers();

    /** Both sides have authenticated. */
    void welcomed(CallerHandshake by, Channel connected);

    default void writabilityChanged() {}

    /** The connection of this attempt is gone, or was never made. */
    void lost(@Nullable CallerHandshake by, @Nullable Throwable why);
  }

  /** Both ids and both nonces of a connection. */
  record Parties(String caller, String called, ByteString callersNonce, ByteString calledNonce) {}

  /** The caller's claimed identity and its proof. */
  record Claim(Parties parties, ByteString proof) {}

  static ByteString nonce() {
    byte[] nonce = new byte[NONCE_BYTES];
    RANDOM.nextBytes(nonce);
    return ByteString.copyFrom(nonce);
  }

  /** The nonce of a called node. It still has 24 random bytes. */
  private static ByteString offeringNonce() {
    return ANSWERS_INQUIRIES.concat(nonce().substring(ANSWERS_INQUIRIES.size()));
  }

  /** The called node's first message. */
  static byte[] challenge(ByteString nonce) {
    return write(out -> {
      out.writeByte(VERSION);
      nonce.writeTo(out);
    });
  }

  /** The nonce of a challenge. */
  static ByteString readChallenge(byte[] challenge) throws IOException {
    return read(
        challenge,
        in -> {
          checkVersion(in.readUnsignedByte());
          return readNonce(in);
        });
  }

  /** The caller's answer. */
  byte[] claim(Parties parties) {
    return write(out -> {
      out.writeByte(VERSION);
      out.writeUTF(group);
      out.writeUTF(parties.caller());
      out.writeUTF(parties.called());
      parties.callersNonce().writeTo(out);
      out.write(proof(identity.secret(), Part.CALLER, parties));
    });
  }

  /**
   * The caller's id.
   *
   * @throws IOException if the caller is not a node of the cluster, or meant to call another node
   */
  String readClaim(byte[] claim, ByteString ownNonce) throws IOException {
    Claim read = parse(claim, ownNonce);
    if (!matches(Part.CALLER, read.parties(), read.proof().toByteArray())) {
      throw new IOException("the peer failed authentication: wrong cluster secret");
    }
    return read.parties().caller();
  }

  /** The called node's proof, sent after it has accepted {@code claim}. */
  byte[] welcome(byte[] claim, ByteString ownNonce) throws IOException {
    Claim read = parse(claim, ownNonce);
    // The caller knows the secret that it has used, and perhaps no other.
    String shared =
        provedWith(Part.CALLER, read.parties(), read.proof().toByteArray())
            .orElseThrow(() -> new IOException("the peer's cluster secret is no longer valid"));
    return proof(shared, Part.CALLED, read.parties());
  }

  /** Whether {@code proof} is valid for this side and these parties. */
  boolean matches(Part part, Parties parties, byte[] proof) {
    return provedWith(part, parties, proof).isPresent();
  }

  /**
   * The secret that {@code proof} was made with. The running time reveals nothing about the
   * secrets.
   */
  private Optional<String> provedWith(Part part, Parties parties, byte[] proof) {
    return identity.secrets().stream()
        .filter(secret -> MessageDigest.isEqual(proof(secret, part, parties), proof))
        .findFirst();
  }

  private Claim parse(byte[] claim, ByteString ownNonce) throws IOException {
    return read(
        claim,
        in -> {
          checkVersion(in.readUnsignedByte());
          String theirGroup = in.readUTF();
          String caller = in.readUTF();
          String called = in.readUTF();
          ByteString nonce = readNonce(in);
          byte[] proof = in.readNBytes(Mac.getInstance(ALGORITHM).getMacLength());
          Parties parties = new Parties(caller, called, nonce, ownNonce);
          boolean isOtherGroup = !theirGroup.equals(group);
          if (isOtherGroup || !called.equals(identity.raftId())) {
            String why =
                isOtherGroup
                    ? "the peer belongs to another cluster"
                    : "the peer meant to connect to node " + called;
            throw new Handshake(identity, theirGroup).matches(Part.CALLER, parties, proof)
                ? new MisaddressedException(why, caller, isOtherGroup)
                : new IOException(why);
          }
          return new Claim(parties, ByteString.copyFrom(proof));
        });
  }

  private byte[] proof(String secret, Part part, Parties parties) {
    byte[] signed =
        write(out -> {
          out.writeUTF("stele raft");
          out.writeByte(VERSION);
          out.writeUTF(part.name());
          out.writeUTF(group);
          out.writeUTF(parties.caller());
          out.writeUTF(parties.called());
          parties.callersNonce().writeTo(out);
          parties.calledNonce().writeTo(out);
        });
    try {
      Mac mac = Mac.getInstance(ALGORITHM);
      mac.init(new SecretKeySpec(secret.getBytes(StandardCharsets.UTF_8), ALGORITHM));
      return mac.doFinal(signed);
    } catch (GeneralSecurityException e) {
      throw new LinkageError("every JDK has " + ALGORITHM, e);
    }
  }

  private static ByteString readNonce(DataInputStream in) throws IOException {
    byte[] nonce = in.readNBytes(NONCE_BYTES);
    if (nonce.length != NONCE_BYTES) {
      throw new IOException("the handshake's nonce is too short");
    }
    return ByteString.copyFrom(nonce);
  }

  private static void checkVersion(int version) throws IOException {
    if (version != VERSION) {
      throw new IOException("unsupported protocol version " + version + "; expected " + VERSION);
    }
  }

  /** The caller knows the cluster secret, but expects another node or Raft group here. */
  private static final class MisaddressedException extends IOException {
    private static final long serialVersionUID = 1;

    private final String peer;
    private final boolean isOtherGroup;

    MisaddressedException(String message, String peer, boolean isOtherGroup) {
      super(message);
      this.peer = peer;
      this.isOtherGroup = isOtherGroup;
    }
  }

  private interface Writing {
    void to(DataOutputStream out) throws IOException;
  }

  private interface Reading<T> {
    T from(DataInputStream in) throws IOException, GeneralSecurityException;
  }

  private static byte[] write(Writing writing) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try {
      writing.to(new DataOutputStream(bytes));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteArray();
  }

  private static <T> T read(byte[] bytes, Reading<T> reading) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes));
    T value;
    try {
      value = reading.from(in);
    } catch (GeneralSecurityException e) {
      throw new LinkageError("every JDK has " + ALGORITHM, e);
    }
    if (in.read() >= 0) {
      throw new IOException("unexpected data after the handshake message");
    }
    return value;
  }

  /**
   * The caller's side of a connection: authenticates itself, verifies the peer, then passes
   * responses on.
   */
  static final class CallerHandshake extends ChannelInboundHandlerAdapter {
    /** The minimum handshake timeout, for a node that accepts the connection but sends nothing. */
    static final long HANDSHAKE_NANOS = 2_000_000_000L;

    private final Handshake handshake;
    private final String peer;
    private final Purpose purpose;
    private final Caller connection;
    private final FrameCodec frames = new FrameCodec();
    private final TransportSettings settings;
    private final NodeTls tls;
    private final Executor computing;
    private final boolean avoidsTls;
    private @Nullable SSLEngine engine;
    private @Nullable Parties parties;
    private boolean welcomed;
    private boolean isUnsupported;
    private @Nullable Throwable failure;

    /**
     * @param computing runs the costly steps of TLS
     * @param avoidsTls whether to call without TLS where that is allowed, because it failed
     */
    CallerHandshake(
        TransportSettings settings,
        String peer,
        Purpose purpose,
        Caller connection,
        Executor computing,
        boolean avoidsTls) {
      this.settings = settings;
      this.tls = settings.tls();
      this.computing = computing;
      this.avoidsTls = avoidsTls;
      this.handshake = new Handshake(settings.identity(), settings.group());
      this.peer = peer;
      this.purpose = purpose;
      this.connection = connection;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
      context.pipeline().addBefore(context.name(), "frames", frames);
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
      limitHandshake(context, purpose == Purpose.INQUIRY);
    }

    /**
     * @param extendsForTls the first TLS handshake of a JVM is slow, which must not cost a starting
     *     node its evidence
     */
    private void limitHandshake(ChannelHandlerContext context, boolean extendsForTls) {
      Io.later(
          context.executor(),
          Math.max(HANDSHAKE_NANOS, settings.silenceNanos()),
          () -> {
            if (welcomed) {
              return;
            }
            if (extendsForTls && engine != null) {
              limitHandshake(context, false);
            } else {
              Io.close(context.channel());
            }
          });
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) throws IOException {
      ByteBuf frame = (ByteBuf) message;
      try {
        greeted(context, frame);
      } finally {
        ReferenceCountUtil.release(frame);
      }
    }

    private void greeted(ChannelHandlerContext context, ByteBuf frame) throws IOException {
      FrameKind kind = FrameKind.of(frame.readByte());
      long number = frame.readLong();
      byte[] payload = new byte[frame.readableBytes()];
      frame.readBytes(payload);
      purpose.require(settings);
      if (kind == FrameKind.CHALLENGE && purpose == Purpose.INQUIRY) {
        requireInquiries(Handshake.readChallenge(payload));
      }
      if (kind == FrameKind.CHALLENGE && engine == null && wantsTls(number == TLS_OFFERED)) {
        Io.send(
            context.channel(),
            FrameCodec.of(context.alloc(), FrameKind.TLS, purpose.number, new byte[0]));
      } else if (kind == FrameKind.TLS && engine == null && tls.context().isPresent()) {
        SSLEngine begun = tls.context().get().engineTo(RaftIds.node(peer));
        engine = begun;
        context.pipeline().addFirst(new SslHandler(begun, computing));
      } else if (kind == FrameKind.CHALLENGE && parties == null) {
        ByteString theirs = Handshake.readChallenge(payload);
        Parties both = new Parties(handshake.identity().raftId(), peer, Handshake.nonce(), theirs);
        parties = both;
        Io.send(
            context.channel(),
            FrameCodec.of(context.alloc(), FrameKind.CLAIM, purpose.number, handshake.claim(both)));
      } else if (kind == FrameKind.WELCOME
          && parties != null
          && handshake.matches(Part.CALLED, parties, payload)) {
        DenialCheck.begin(settings, RaftIds.node(peer), engine, context.channel());
        welcomed = true;
        frames.proved(purpose.maxFrameBytes);
        context.pipeline().addBefore(context.name(), "answers", connection.answers());
        connection.welcomed(this, context.channel());
      } else {
        throw new IOException(
            "peer "
                + peer
                + " failed authentication: it did not prove that it knows the cluster secret");
      }
    }

    /** Release 1.2.0 would take a claim for a Raft connection, and close the one that it has. */
    private void requireInquiries(ByteString theirNonce) throws IOException {
      if (!theirNonce.startsWith(ANSWERS_INQUIRIES)) {
        isUnsupported = true;
        throw new IOException("peer " + peer + " answers no questions on its Raft port");
      }
    }

    /** Whether the connection failed because the called node does not serve its purpose. */
    boolean isUnsupported() {
      return isUnsupported;
    }

    private boolean wantsTls(boolean offered) throws IOException {
      boolean isRequired = tls.isRequiredWith(RaftIds.node(peer));
      if (isRequired && !offered) {
        throw new IOException("peer " + peer + " answers without TLS, but " + tls.requirement());
      }
      return isRequired || (tls.mode() == Mode.ALLOW && offered && !avoidsTls);
    }

    /** Whether the connection failed because of TLS. */
    boolean failedInTls() {
      return engine != null && !welcomed;
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
      connection.writabilityChanged();
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
      connection.lost(this, failure);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable why) {
      failure = why;
      Io.close(context.channel());
    }
  }

  /** The called node's side of a connection: authenticates the caller, then passes requests on. */
  static final class CalledHandshake extends ChannelInboundHandlerAdapter {
    /** A caller that has not authenticated within this time is disconnected. */
    static final long HANDSHAKE_NANOS = 5_000_000_000L;

    private static final Logger LOG = LoggerFactory.getLogger(CalledHandshake.class);

    private final TransportSettings settings;
    private final Handshake handshake;
    private final InboundConnections inbound;
    private final RaftRequestHandler requests;
    private final Inquiries inquiries;
    private final Consumer<String> lost;
    private final FrameCodec frames = new FrameCodec();
    private final ByteString nonce = Handshake.offeringNonce();
    private final Executor computing;
    private @Nullable SSLEngine engine;
    private @Nullable InboundConnection caller;

    /**
     * @param lost called with the node whose connection was lost
     * @param computing runs the expensive steps of TLS
     */
    CalledHandshake(
        TransportSettings settings,
        InboundConnections inbound,
        RaftRequestHandler requests,
        Inquiries inquiries,
        Consumer<String> lost,
        Executor computing) {
      this.computing = computing;
      this.settings = settings;
      this.handshake = new Handshake(settings.identity(), settings.group());
      this.inbound = inbound;
      this.requests = requests;
      this.inquiries = inquiries;
      this.lost = lost;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
      context.pipeline().addBefore(context.name(), "frames", frames);
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
      inbound.came(context.channel());
      challenge(context, settings.tls().mode() == Mode.OFF ? 0 : TLS_OFFERED);
      Io.later(
          context.executor(),
          Math.max(HANDSHAKE_NANOS, settings.silenceNanos()),
          () -> {
            if (caller == null) {
              Io.close(context.channel());
            }
          });
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) throws IOException {
      ByteBuf frame = (ByteBuf) message;
      try {
        FrameKind kind = FrameKind.of(frame.readByte());
        Purpose purpose = Purpose.of(frame.readLong());
        purpose.require(settings);
        if (kind == FrameKind.TLS && engine == null) {
          encrypt(context);
        } else if (kind == FrameKind.CLAIM) {
          claimed(context, frame, purpose);
        } else {
          throw new IOException("the peer sent " + kind + " before it authenticated");
        }
      } finally {
        ReferenceCountUtil.release(frame);
      }
    }

    private void challenge(ChannelHandlerContext context, long offer) {
      Io.send(
          context.channel(),
          FrameCodec.of(context.alloc(), FrameKind.CHALLENGE, offer, Handshake.challenge(nonce)));
    }

    private void encrypt(ChannelHandlerContext context) throws IOException {
      TlsContext own =
          settings
              .tls()
              .context()
              .orElseThrow(() -> new IOException("TLS is not configured on this node"));
      Io.send(context.channel(), FrameCodec.of(context.alloc(), FrameKind.TLS, 0, new byte[0]));
      SSLEngine begun = own.serverEngine();
      engine = begun;
      context.pipeline().addFirst(new SslHandler(begun, computing));
      challenge(context, 0);
    }

    /** With TLS, the certificate determines a node's identity. */
    private void checkCertificate(String node) throws IOException {
      SSLEngine own = engine;
      if (own == null) {
        if (settings.tls().isRequiredWith(node)) {
          throw new IOException(
              "peer " + node + " does not use TLS, but " + settings.tls().requirement());
        }
        return;
      }
      Optional<Peer> shown =
          settings.tls().context().flatMap(context -> context.peer(own.getSession()));
      if (shown.filter(peer -> peer.mayBe(node)).isEmpty()) {
        throw new IOException(
            "the certificate is for %s, not for node %s"
                .formatted(shown.map(peer -> peer.name().uri()).orElse("nobody"), node));
      }
    }

    private void authenticate(ChannelHandlerContext context, String raftId) throws IOException {
      checkCertificate(RaftIds.node(raftId));
      DenialCheck.begin(settings, RaftIds.node(raftId), engine, context.channel());
    }

    private void claimed(ChannelHandlerContext context, ByteBuf frame, Purpose purpose)
        throws IOException {
      byte[] claim = new byte[frame.readableBytes()];
      frame.readBytes(claim);
      String node;
      try {
        node = handshake.readClaim(claim, nonce);
      } catch (MisaddressedException e) {
        // A node without Raft may be about to join the caller's group.
        settings.history().requireRaft();
        if (e.isOtherGroup) {
          settings.history().refusedOtherGroup(e.peer);
        }
        if (purpose == Purpose.INQUIRY) {
          throw e;
        }
        // With TLS the secret may be a public constant, and the report can stop this node.
        authenticate(context, e.peer);
        settings.history().misaddressed(RaftIds.node(e.peer));
        throw e;
      }
      authenticate(context, node);
      InboundConnection known = new InboundConnection(settings, node, context.channel());
      context.pipeline().addBefore(context.name(), "requests", admit(known, purpose));
      frames.proved(purpose.maxFrameBytes);
      caller = known;
      Io.send(
          context.channel(),
          FrameCodec.of(
              context.alloc(), FrameKind.WELCOME, TERM_ANSWERED, handshake.welcome(claim, nonce)));
    }

    /** Returns the handler of the caller's later frames. */
    private ChannelInboundHandler admit(InboundConnection known, Purpose purpose)
        throws IOException {
      if (purpose == Purpose.INQUIRY) {
        // A welcome shows that this node is reachable, so a test's partition must prevent it.
        if (!settings.network().delivers(RaftIds.node(known.node()), settings.selfId())
            || !inbound.admitInquirer(known.channel())) {
          throw new IOException("cannot admit the questions of peer " + known.node());
        }
        return inquiries.questionsOf(known);
      }
      if (!inbound.admit(known.channel(), known.node())) {
        throw new IOException(
            "cannot admit peer " + known.node() + ": too many inbound connections");
      }
      frames.onPartialFrame(() -> requests.arriving(known));
      return requests.of(known);
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
      InboundConnection known = caller;
      if (inbound.gone(context.channel()) && known != null) {
        lost.accept(known.node());
      }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable why) {

      LOG.atDebug()
          .addKeyValue("node", settings.selfId())
          .addKeyValue("from", context.channel().remoteAddress())
          .setCause(why)
          .log("an inbound Raft connection was rejected or lost");
      Io.close(context.channel());
    }
  }
}
