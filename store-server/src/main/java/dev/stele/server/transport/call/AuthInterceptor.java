// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.server.common.AccessGuard;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.CallerLimit;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Caller.Kind;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.Introduction;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Credential;
import dev.stele.server.request.Failure;
import dev.stele.server.request.InFlightLimit;
import dev.stele.server.request.Source;
import dev.stele.server.transport.Connection;
import dev.stele.server.transport.TlsAcceptor;
import dev.stele.server.transport.call.TokenCallers.Check;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.net.SocketAddress;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Authenticates the caller, and rejects callers that may not call the method. */
public final class AuthInterceptor implements ServerInterceptor {
  /** Maximum calls that wait concurrently for a quorum check to confirm their rejection. */
  public static final int UNCONFIRMED_MAX = 100;

  /** This method lets a node learn that it was removed, so that it stops. */
  private static final String BELONGING = PeerGrpc.getBelongingMethod().getFullMethodName();

  private final Map<String, Role> roles;
  private final PeerIdentity identity;
  private final Supplier<Optional<NodeAddress>> waiting;
  private final Predicate<String> hears;
  private final StateStore store;
  private final ReadIndex readIndex;
  private final AccessGuard accesses;
  private final TokenCallers tokens;
  private final Revocations revocations;
  private final Ticker ticker;

  /** Unauthorized callers must not crowd out reads that also wait for a quorum check. */
  private final InFlightLimit unconfirmed = new InFlightLimit(UNCONFIRMED_MAX);

  /**
   * @param roles what each method requires, by its full name. Other methods are rejected
   * @param waiting this node's address while it waits to be added to a cluster
   * @param hears whether calls from the node with this id are delivered. Tests cut links with it
   * @param store holds the permissions
   * @param readIndex signals when the store is fresh enough to deny a caller
   * @param accesses reports what callers may not do
   * @param tokens authenticates clients that have no certificate
   */
  public AuthInterceptor(
      Map<String, Role> roles,
      PeerIdentity identity,
      Supplier<Optional<NodeAddress>> waiting,
      Predicate<String> hears,
      StateStore store,
      ReadIndex readIndex,
      AccessGuard accesses,
      TokenCallers tokens,
      Revocations revocations,
      Ticker ticker) {
    this.roles = roles;
    this.tokens = tokens;
    this.revocations = revocations;
    this.ticker = ticker;
    this.store = store;
    this.readIndex = readIndex;
    this.accesses = accesses;
    this.identity = identity;
    this.waiting = waiting;
    this.hears = hears;
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    String method = call.getMethodDescriptor().getFullMethodName();
    Optional<Role> role = Optional.ofNullable(roles.get(method));
    Connection connection = Connection.of(call.getAttributes());
    boolean showsToken =
        !role.equals(Optional.of(Role.ANYBODY))
            && headers.containsKey(Credentials.TOKEN)
            && tokens.areKnown();
    if (showsToken && !connection.isEncrypted()) {
      return refuse(call, tokens.inClear(address(call)), new Metadata());
    }
    if (connection.lacksTls() && !role.equals(Optional.of(Role.ANYBODY))) {
      return refuse(call, Reason.UNAUTHENTICATED, TlsAcceptor.ONLY_TLS);
    }
    boolean claimsPeer = Credentials.isClaimed(headers);
    Optional<String> peer = claimsPeer ? peer(connection, headers) : Optional.empty();
    if (claimsPeer && peer.isEmpty()) {
      return refuse(
          call,
          Reason.UNAUTHENTICATED,
          "peer authentication failed: wrong cluster secret or node id");
    }
    if (peer.isPresent() && !connection.mayBe(peer.get())) {
      return refuse(
          call,
          Reason.UNAUTHENTICATED,
          "the certificate is for %s, but the caller claims to be node %s"
              .formatted(connection.client().caller().name(), peer.get()));
    }
    if (peer.isPresent() && !hears.test(peer.get())) {
      // The link is cut: no response is sent, and the call times out.
      return new ServerCall.Listener<>() {};
    }
    if (role.isEmpty()) {
      return refuse(call, Reason.FORBIDDEN, "this method is not available");
    }
    if (role.get() == Role.PEER && peer.isEmpty()) {
      return refuse(
          call,
          Failure.of(Reason.UNAUTHENTICATED, "only nodes of the cluster may call this method"),
          introduction(headers.get(Credentials.CHALLENGE)));
    }
    Admission<Q, R> admission = new Admission<>(role.get(), call, headers, next, null);
    if (peer.isPresent()) {
      return admitNode(admission, peer.get());
    }
    if (showsToken) {
      return recognise(admission, connection);
    }
    // Go's etcd client sends its earlier token with Authenticate, which needs none.
    boolean hasToken = role.get() != Role.ANYBODY && headers.containsKey(Credentials.TOKEN);
    return admit(
        hasToken ? admission.with(TokenCallers.unknowable()) : admission, connection.client());
  }

  /** The node or relay that calls. A relay with a certificate has no cluster secret. */
  private Optional<String> peer(Connection connection, Metadata headers) {
    Optional<String> proved = Credentials.caller(identity, headers);
    return proved.isPresent()
        ? proved
        : Optional.ofNullable(headers.get(Credentials.MEMBER))
            .filter(
                id ->
                    (identity.isRelay() || PeerIdentity.isRelay(id)) && connection.isCertified(id));
  }

  /**
   * A call that is admitted if its caller has sufficient permissions.
   *
   * @param token the result of checking its token; null without one
   */
  private record Admission<Q, R>(
      Role role,
      ServerCall<Q, R> call,
      Metadata headers,
      ServerCallHandler<Q, R> next,
      @Nullable Check token) {
    Admission<Q, R> with(Check shown) {
      return new Admission<>(role, call, headers, next, shown);
    }

    boolean isEtcd() {
      String method = call.getMethodDescriptor().getFullMethodName();
      return !method.startsWith("stele.") && !method.startsWith("grpc.");
    }

    Connection connection() {
      return Connection.of(call.getAttributes());
    }
  }

  /** A denied node is refused without a quorum check, which may need its own calls. */
  private <Q, R> ServerCall.Listener<Q> admitNode(Admission<Q, R> admission, String id) {
    if (PeerIdentity.isRelay(id)) {
      return admitRelay(admission, id);
    }
    Connection connection = admission.connection();
    Caller certified = connection.client().caller();
    Caller node = certified.kind() == Kind.NODE ? certified : Caller.nodeWithSecret(id);
    if (!admission.call().getMethodDescriptor().getFullMethodName().equals(BELONGING)) {
      Optional<String> denial = revocations.denial(connection, node);
      if (denial.isPresent()) {
        return forbid(admission, "node " + id + " was refused: " + denial.get());
      }
    }
    return admit(admission, ofNode(id, node, connection.client().origin(), admission.headers()));
  }

  /** A relay that knows the cluster secret has a node's permissions. */
  private <Q, R> ServerCall.Listener<Q> admitRelay(Admission<Q, R> admission, String id) {
    if (identity.isRelay()) {
      return refuse(
          admission.call(),
          Reason.INVALID_FIELD,
          "this is a relay, but relay.upstreams must list nodes");
    }
    Source client = admission.connection().client();
    Caller relay =
        client.caller().kind() == Kind.ANONYMOUS ? Caller.nodeWithSecret(id) : client.caller();
    Source source = ofNode(id, relay, client.origin(), admission.headers()).through(relay);
    return RelayRules.restriction(admission.call().getMethodDescriptor(), admission.role(), source)
        .map(why -> forbid(admission, why))
        .orElseGet(() -> admit(admission, source));
  }

  private <Q, R> ServerCall.Listener<Q> forbid(Admission<Q, R> admission, String why) {
    ServerCall.Listener<Q> refused = refuse(admission.call(), Reason.FORBIDDEN, why);
    revocations.closeIfDenied(admission.connection());
    return refused;
  }

  private <Q, R> ServerCall.Listener<Q> admit(Admission<Q, R> admission, Source source) {
    Optional<String> anonymous = anonymousRefusal(admission, source);
    if (anonymous.isPresent()) {
      return refuseAnonymous(admission, anonymous.get());
    }
    Optional<String> forbidden = refusal(admission, source);
    return forbidden.isEmpty()
        ? begin(admission, source)
        : confirm(admission, source, forbidden.get());
  }

  /**
   * A forwarded call was admitted by the node that received it, under that node's settings. A
   * relay's do not count.
   */
  private Optional<String> anonymousRefusal(Admission<?, ?> admission, Source source) {
    if (source.caller().kind() != Kind.ANONYMOUS
        || (source.peer().isPresent() && source.relay() == null)
        || admission.role() == Role.ANYBODY) {
      return Optional.empty();
    }
    return accesses.anonymous().refusal(admission.isEtcd());
  }

  private <Q, R> ServerCall.Listener<Q> refuseAnonymous(Admission<Q, R> admission, String why) {
    accesses.denied(Caller.ANONYMOUS.name(), why);
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      // FORBIDDEN becomes the error after which etcd's clients send their password.
      boolean asksForPassword = admission.isEtcd() && !snapshot.permissions().isOpen();
      return refuse(
          admission.call(), asksForPassword ? Reason.FORBIDDEN : Reason.UNAUTHENTICATED, why);
    }
  }

  /** Rechecks a caller after a quorum check: its permission may be newer than this node's state. */
  private <Q, R> ServerCall.Listener<Q> confirm(
      Admission<Q, R> admission, Source source, String why) {
    ServerCall<Q, R> call = admission.call();
    String unsure = why + ", unless this node is lagging, which it cannot verify: ";
    Share share = new Share(source.caller().name(), false);
    if (!unconfirmed.tryTake(share)) {
      return refuse(
          call, Reason.OVERLOADED, unsure + "too many denied calls are waiting for a quorum check");
    }
    return WaitingCall.after(
        readIndex
            .linearizable(Deadlines.ofThisCall(ticker))
            .whenComplete((fresh, thrown) -> unconfirmed.giveBack(share)),
        call,
        fresh ->
            fresh instanceof ReadIndex.Denied denied
                ? refuse(call, denied.reason(), unsure + denied.message())
                : refusal(admission, source)
                    .map(confirmed -> forbid(admission, confirmed))
                    .orElseGet(() -> begin(admission, source)));
  }

  private <Q, R> ServerCall.Listener<Q> begin(Admission<Q, R> admission, Source source) {
    Optional<Failure> tooMany = tooManyConnections(admission, source);
    if (tooMany.isPresent()) {
      return refuse(admission.call(), tooMany.get(), new Metadata());
    }
    Credential credential =
        revocations.credential(admission.connection(), source.caller(), admission.token());
    return Contexts.interceptCall(
        Context.current()
            .withValue(CallRuntime.SOURCE, source.with(credential, CallRuntime.MEMORY.get())),
        admission.call(),
        admission.headers(),
        admission.next());
  }

  /** Why the caller may not use one more connection. */
  private Optional<Failure> tooManyConnections(Admission<?, ?> admission, Source source) {
    if (source.peer().isPresent()
        || admission.role() == Role.ANYBODY
        || store.meta().authRevision() == 0) {
      return Optional.empty();
    }
    Principal caller = source.caller().principal();
    Connection connection = admission.connection();
    if (connection.isOf(caller.name())) {
      return Optional.empty();
    }
    Rights rights;
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      rights = snapshot.rights(caller);
    }
    return connection
        .claim(
            caller.name(),
            has ->
                accesses
                    .beyond(caller, rights, CallerLimit.Of.CONNECTIONS, has)
                    .or(() -> beyondShare(connection, caller, rights, has)))
        .map(why -> Failure.of(Reason.LIMIT_REACHED, why));
  }

  /** Closes a connection beyond the caller's share, because it takes a slot even without calls. */
  private Optional<String> beyondShare(
      Connection connection, Principal caller, Rights rights, int has) {
    Optional<String> why =
        rights.isAdmin()
            ? Optional.empty()
            : connection.beyond(new Share(caller.name(), false), has);
    if (why.isPresent()) {
      accesses.denied(caller.name(), why.get());
      connection.execute(connection::close);
    }
    return why;
  }

  /** Starts the call once its token has been resolved to a caller. */
  private <Q, R> ServerCall.Listener<Q> recognise(
      Admission<Q, R> admission, Connection connection) {
    ServerCall<Q, R> call = admission.call();
    CompletableFuture<Check> caller =
        tokens.caller(
            String.valueOf(admission.headers().get(Credentials.TOKEN)),
            address(call),
            Deadlines.ofThisCall(ticker));
    return WaitingCall.after(caller, call, shown -> admit(admission, connection, shown));
  }

  private <Q, R> ServerCall.Listener<Q> admit(
      Admission<Q, R> admission, Connection connection, Check shown) {
    if (shown instanceof TokenCallers.Refused refused) {
      return refuse(admission.call(), refused.failure(), new Metadata());
    }
    Source client = connection.client();
    return admit(
        admission.with(shown),
        shown instanceof TokenCallers.Known known
            ? new Source(Optional.empty(), false, client.origin(), known.caller())
            : client);
  }

  private static @Nullable SocketAddress address(ServerCall<?, ?> call) {
    return call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR);
  }

  private Optional<String> refusal(Admission<?, ?> admission, Source source) {
    Caller relay = source.relay();
    return relay == null
        ? refusal(admission, source.caller())
        : RelayRules.refusal(store, relay).or(() -> refusal(admission, source.caller()));
  }

  /** Why {@code caller} may not make the call. Empty if it may. */
  private Optional<String> refusal(Admission<?, ?> admission, Caller caller) {
    Role role = admission.role();
    if (role == Role.ANYBODY || role == Role.PEER || !store.meta().hasPermissions()) {
      return Optional.empty();
    }
    Optional<String> denial = revocations.denial(admission.connection(), caller);
    if (denial.isPresent() || role == Role.BY_REQUEST) {
      return denial;
    }
    Rights rights;
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      rights = snapshot.rights(caller.principal());
    }
    Access access = role == Role.CLUSTER_READER ? Access.READ : Access.WRITE;
    boolean known = role == Role.KNOWN;
    String missing = known ? " has no role" : " may not " + access.verb() + "the cluster";
    String why = rights.explain(caller.name() + missing);
    return accesses.refuses(
            known ? rights.anything() : rights.cluster(access), caller.name(), () -> why)
        ? Optional.of(why)
        : Optional.empty();
  }

  /** A call of the node {@code id}, for itself or for a client. */
  private static Source ofNode(String id, Caller node, Origin origin, Metadata headers) {
    String forwarded = headers.get(Credentials.FORWARDED);
    if (forwarded == null) {
      return new Source(Optional.of(id), false, origin, node);
    }
    // Nodes of older releases send neither.
    Caller client =
        Optional.ofNullable(headers.get(Credentials.CALLER))
            .flatMap(Caller::read)
            .orElse(Caller.ANONYMOUS);
    String key = headers.get(Credentials.CALLER_KEY);
    return new Source(
        Optional.of(id),
        true,
        new Origin(forwarded),
        key == null ? client : client.withPublicKey(key));
  }

  /** Proves to the leader that is to add this node that the node knows the cluster's secret. */
  private Metadata introduction(@Nullable String challenge) {
    Metadata trailers = new Metadata();
    if (challenge != null && Introduction.isChallenge(challenge)) {
      trailers.put(
          Credentials.INTRODUCTION,
          waiting
              .get()
              .map(self -> Introduction.of(self, identity.secret(), challenge).text())
              .orElse(Introduction.NOT_WAITING));
    }
    return trailers;
  }

  private static <Q, R> ServerCall.Listener<Q> refuse(
      ServerCall<Q, R> call, Reason reason, String message) {
    return refuse(call, Failure.of(reason, message), new Metadata());
  }

  private static <Q, R> ServerCall.Listener<Q> refuse(
      ServerCall<Q, R> call, Failure failure, Metadata more) {
    Metadata trailers = StatusMapping.trailers(failure);
    trailers.merge(more);
    call.close(StatusMapping.status(failure), trailers);
    return new ServerCall.Listener<>() {};
  }
}
