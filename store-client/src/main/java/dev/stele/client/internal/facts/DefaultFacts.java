// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.facts;

import dev.stele.client.Compare;
import dev.stele.client.Deleted;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactChange;
import dev.stele.client.FactHistory;
import dev.stele.client.FactKey;
import dev.stele.client.FactList;
import dev.stele.client.Facts;
import dev.stele.client.Got;
import dev.stele.client.HistoryOptions;
import dev.stele.client.HistoryPage;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseRef;
import dev.stele.client.ListOptions;
import dev.stele.client.Operation;
import dev.stele.client.Page;
import dev.stele.client.PageOptions;
import dev.stele.client.PageToken;
import dev.stele.client.PutOptions;
import dev.stele.client.RawFacts;
import dev.stele.client.ReadMode;
import dev.stele.client.RevisionTime;
import dev.stele.client.Selector;
import dev.stele.client.Txn;
import dev.stele.client.TxnResult;
import dev.stele.client.Walked;
import dev.stele.client.Written;
import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.internal.call.Pages;
import dev.stele.client.internal.call.RpcCall;
import dev.stele.client.internal.call.RpcClient;
import dev.stele.client.internal.call.RpcMethod.FindMethods;
import dev.stele.client.internal.call.RpcMethod.ReadMethods;
import dev.stele.client.internal.call.RpcMethod.RevisionMethods;
import dev.stele.client.internal.call.RpcMethod.WriteMethods;
import dev.stele.client.internal.check.Names;
import dev.stele.client.internal.codec.Bodies;
import dev.stele.client.internal.codec.Requests;
import dev.stele.client.internal.codec.Requests.Reads;
import dev.stele.client.internal.codec.Responses;
import dev.stele.client.internal.transport.Route;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import dev.stele.proto.v1.DeleteRequest;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.proto.v1.RevisionRequest;
import dev.stele.proto.v1.TxnRequest;
import dev.stele.proto.v1.TxnResponse;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;

/** Facts whose bodies have the types of their kinds. */
public final class DefaultFacts implements Facts {
  private final RpcClient rpcClient;
  private final LeaseGuards guards;
  private final RawFacts raw;
  private final FactUpdates updates;

  /** Facts without guards. */
  public DefaultFacts(RpcClient rpcClient, FactUpdates updates) {
    this(rpcClient, updates, LeaseGuards.none());
  }

  private DefaultFacts(RpcClient rpcClient, FactUpdates updates, LeaseGuards guards) {
    this.rpcClient = rpcClient;
    this.guards = guards;
    this.updates = updates;
    this.raw = new Raw();
  }

  @Override
  public <T> CompletableFuture<Fact<T>> put(FactKey<T> key, T body, PutOptions options) {
    return put(key, body, options, WriteObserver.current());
  }

  private <T> CompletableFuture<Fact<T>> put(
      FactKey<T> key, T body, PutOptions options, WriteObserver observer) {
    PutOptions guarded = options.guardedBy(guards.refs());
    byte[] bytes = Bodies.encode(key.kind(), body);
    observer.putting(key.text(), bytes);
    return send(
        key,
        bytes,
        guarded,
        (header, answer) -> Responses.fact(key, body, guarded.lease(), answer));
  }

  private <R> CompletableFuture<R> send(
      FactKey<?> key,
      byte[] body,
      PutOptions guarded,
      BiFunction<ResponseHeader, PutResponse, R> result) {
    return guards.call(
        rpcClient,
        new RpcCall<>(
            WriteMethods.PUT,
            Route.LEADER,
            false,
            header -> Requests.put(header, key, body, guarded),
            result));
  }

  @Override
  public <T> CompletableFuture<Got<T>> get(FactKey<T> key, ReadMode mode) {
    return rpcClient.read(
        new RpcCall<>(
            ReadMethods.GET,
            Reads.route(mode),
            Reads.isLinearizable(mode),
            header -> Requests.get(header, key, mode),
            (header, answer) -> Responses.got(key, header, answer)));
  }

  @Override
  public <T> CompletableFuture<FactList<T>> list(
      FactKind<T> kind, String namePrefix, ListOptions options) {
    return all(page -> page(kind, namePrefix, page), options);
  }

  private static <T> CompletableFuture<FactList<T>> all(
      Function<PageOptions, CompletableFuture<Page<T>>> pages, ListOptions options) {
    List<Fact<T>> facts = new ArrayList<>();
    return each(
        pages, options, facts::add, last -> new FactList<>(last.revision(), facts, last.info()));
  }

  private static <T> CompletableFuture<Walked> walk(
      Function<PageOptions, CompletableFuture<Page<T>>> pages,
      ListOptions options,
      Consumer<? super Fact<T>> visitor) {
    AtomicLong count = new AtomicLong();
    return each(
        pages,
        options,
        fact -> {
          visitor.accept(fact);
          count.incrementAndGet();
        },
        last -> new Walked(last.revision(), count.get()));
  }

  private static <T, R> CompletableFuture<R> each(
      Function<PageOptions, CompletableFuture<Page<T>>> pages,
      ListOptions options,
      Consumer<Fact<T>> visitor,
      Function<Page<T>, R> finish) {
    PageOptions first =
        new PageOptions(
            options.mode(),
            0,
            options.keysOnly(),
            Optional.empty(),
            options.filter(),
            options.onUndecided());
    return Pages.each(
        pages.apply(first),
        page -> {
          page.facts().forEach(visitor);
          return page.next().map(first::from).map(pages);
        },
        finish);
  }

  @Override
  public <T> CompletableFuture<Page<T>> page(
      FactKind<T> kind, String namePrefix, PageOptions options) {
    if (options.keysOnly()) {
      throw new IllegalArgumentException(
          "a typed list always has bodies: use raw() to list only keys");
    }
    Selector selector =
        Selector.prefix(kind.name() + "/" + Names.text("the name prefix", namePrefix));
    return page(selector, Responses.keysOf(kind), options);
  }

  private <T> CompletableFuture<Page<T>> page(
      Selector selector, Function<String, FactKey<T>> keys, PageOptions options) {
    Objects.requireNonNull(selector, "selector");
    if (!options.filter().isAll()) {
      return matches(selector, keys, options);
    }
    ReadMode mode = Reads.ofPage(options.mode(), options.from());
    return rpcClient.call(
        new RpcCall<>(
            ReadMethods.LIST,
            // Later pages go where the first went: only the leader can defer compaction for them.
            Reads.route(options.mode()),
            Reads.isLinearizable(mode),
            header -> Requests.list(header, selector, options),
            (header, answer) -> Responses.page(keys, header, answer)));
  }

  private <T> CompletableFuture<Page<T>> matches(
      Selector selector, Function<String, FactKey<T>> keys, PageOptions options) {
    return Pages.each(
        rpcClient.call(
            new RpcCall<>(
                FindMethods.FIND,
                Reads.route(options.mode()),
                Reads.isLinearizable(Reads.ofPage(options.mode(), options.from())),
                header -> Requests.find(header, selector, options),
                (header, answer) -> Responses.matches(keys, header, answer))),
        page -> {
          page.undecided().forEach(options.onUndecided());
          return Optional.empty();
        },
        page -> page);
  }

  @Override
  public <T> CompletableFuture<Walked> forEach(
      FactKind<T> kind, String namePrefix, ListOptions options, Consumer<? super Fact<T>> visitor) {
    return walk(page -> page(kind, namePrefix, page), options, visitor);
  }

  @Override
  public <T> CompletableFuture<FactHistory<T>> history(FactKey<T> key, HistoryOptions options) {
    int wanted = options.limit() == 0 ? Integer.MAX_VALUE : options.limit();
    List<FactChange<T>> changes = new ArrayList<>();
    Function<Optional<PageToken>, CompletableFuture<HistoryPage<T>>> pages =
        from -> {
          int limit = Math.min(wanted - changes.size(), Requests.FULL_PAGE);
          return historyPage(key, new PageOptions(options.mode(), limit, false, from));
        };
    return Pages.each(
        pages.apply(Optional.empty()),
        page -> {
          changes.addAll(page.changes());
          return page.next().filter(_ -> changes.size() < wanted).map(Optional::of).map(pages);
        },
        last -> new FactHistory<>(changes, last.info()));
  }

  @Override
  public <T> CompletableFuture<HistoryPage<T>> historyPage(FactKey<T> key, PageOptions options) {
    if (options.keysOnly()) {
      throw new IllegalArgumentException("a history always has bodies: omit withoutBodies()");
    }
    if (!options.filter().isAll()) {
      throw new IllegalArgumentException("a history cannot have a filter: omit where()");
    }
    ReadMode mode = Reads.ofPage(options.mode(), options.from());
    return rpcClient.call(
        new RpcCall<>(
            ReadMethods.HISTORY,
            Reads.route(mode),
            Reads.isLinearizable(mode),
            header -> Requests.history(header, key, options),
            (header, answer) -> Responses.history(key, header, answer)));
  }

  @Override
  public CompletableFuture<RevisionTime> revisionAt(Instant time) {
    long millis = time.isBefore(Instant.EPOCH) ? 0 : time.toEpochMilli();
    return revision(
        RevisionRequest.newBuilder().setTimeMillis(millis).build(), ReadMode.linearizable());
  }

  @Override
  public CompletableFuture<RevisionTime> timeOf(long revision) {
    return revision(
        RevisionRequest.newBuilder().setRevision(revision).build(), ReadMode.at(revision));
  }

  private CompletableFuture<RevisionTime> revision(RevisionRequest request, ReadMode mode) {
    return rpcClient.read(
        new RpcCall<>(
            RevisionMethods.REVISION,
            Reads.route(mode),
            Reads.isLinearizable(mode),
            header -> request.toBuilder().setHeader(header).build(),
            (header, answer) -> new RevisionTime(answer.getRevision(), answer.getTimeMillis())));
  }

  @Override
  public CompletableFuture<Deleted> delete(FactKey<?> key) {
    WriteObserver.current().deleting(key.text());
    return delete(header -> Requests.delete(header, key, Expect.anything(), guards.refs()));
  }

  @Override
  public CompletableFuture<Deleted> delete(FactKey<?> key, Expect.AtRevision expect) {
    Objects.requireNonNull(expect, "expect");
    WriteObserver.current().deleting(key.text());
    return delete(header -> Requests.delete(header, key, expect, guards.refs()));
  }

  @Override
  public CompletableFuture<Deleted> deleteAll(Selector selector) {
    Objects.requireNonNull(selector, "selector");
    WriteObserver.current().deleting(selector);
    return delete(header -> Requests.deleteAll(header, selector, guards.refs()));
  }

  private CompletableFuture<Deleted> delete(Function<RequestHeader, DeleteRequest> message) {
    return guards.call(
        rpcClient,
        new RpcCall<>(WriteMethods.DELETE, Route.LEADER, false, message, Responses::deleted));
  }

  @Override
  public <T> CompletableFuture<Fact<T>> update(
      FactKey<T> key, Function<? super Optional<T>, ? extends T> change) {
    // The put is sent from another thread.
    WriteObserver observer = WriteObserver.current();
    return updates.start(
        this::get, (same, body, options) -> put(same, body, options, observer), key, change);
  }

  @Override
  public Txn txn() {
    return new DefaultTxn(rpcClient, guards);
  }

  @Override
  public Facts guardedBy(LeaseRef... more) {
    return new DefaultFacts(rpcClient, updates, guards.and(List.of(more)));
  }

  @Override
  public Facts guardedBy(LeaseHandle lease) {
    return new DefaultFacts(rpcClient, updates, guards.and(lease));
  }

  @Override
  public RawFacts raw() {
    return raw;
  }

  @Override
  public List<LeaseRef> guards() {
    return guards.refs();
  }

  /**
   * Facts whose bodies are bytes. One class can't be both {@link Facts} and {@link RawFacts}: their
   * methods {@code get} have the same erasure.
   */
  private final class Raw implements RawFacts {
    @Override
    public CompletableFuture<Written> put(FactKey<?> key, byte[] body, PutOptions options) {
      WriteObserver.current().putting(key.text(), body);
      return send(key, body.clone(), options.guardedBy(guards.refs()), Responses::written);
    }

    @Override
    public CompletableFuture<Got<byte[]>> get(FactKey<?> key, ReadMode mode) {
      return DefaultFacts.this.get(raw(key), mode);
    }

    @Override
    public CompletableFuture<FactList<byte[]>> list(Selector selector, ListOptions options) {
      return all(page -> page(selector, page), options);
    }

    @Override
    public CompletableFuture<Page<byte[]>> page(Selector selector, PageOptions options) {
      return DefaultFacts.this.page(selector, Keys::raw, options);
    }

    @Override
    public CompletableFuture<Walked> forEach(
        Selector selector, ListOptions options, Consumer<? super Fact<byte[]>> visitor) {
      return walk(page -> page(selector, page), options, visitor);
    }

    @Override
    public CompletableFuture<FactHistory<byte[]>> history(FactKey<?> key, HistoryOptions options) {
      return DefaultFacts.this.history(raw(key), options);
    }

    @Override
    public CompletableFuture<HistoryPage<byte[]>> historyPage(FactKey<?> key, PageOptions options) {
      return DefaultFacts.this.historyPage(raw(key), options);
    }

    private static FactKey<byte[]> raw(FactKey<?> key) {
      return FactKey.parse(Kinds.raw(key.kind().name()), key.text());
    }
  }

  /** A transaction under construction. */
  static final class DefaultTxn implements Txn {
    private final RpcClient rpcClient;
    private final TxnRequest.Builder draft = TxnRequest.newBuilder();
    private final List<Operation> steps = new ArrayList<>();
    private LeaseGuards guards;

    DefaultTxn(RpcClient rpcClient, LeaseGuards guards) {
      this.rpcClient = rpcClient;
      this.guards = guards;
    }

    @Override
    public Txn when(Compare... compares) {
      for (Compare compare : compares) {
        draft.addCompares(message(compare));
      }
      return this;
    }

    @Override
    public Txn then(Operation... operations) {
      for (Operation operation : operations) {
        draft.addThen(message(operation));
        steps.add(operation);
      }
      return this;
    }

    @Override
    public Txn orElse(Operation... operations) {
      for (Operation operation : operations) {
        draft.addElse(message(operation));
        steps.add(operation);
      }
      return this;
    }

    @Override
    public Txn guardedBy(List<LeaseRef> more) {
      guards = guards.and(more);
      return this;
    }

    @Override
    public Txn guardedBy(LeaseHandle lease) {
      guards = guards.and(lease);
      return this;
    }

    @Override
    public CompletableFuture<TxnResult> commit() {
      steps.forEach(WriteObserver.current()::committing);
      TxnRequest.Builder guarded = draft.clone();
      guards.refs().forEach(guard -> guarded.addGuards(Requests.lease(guard)));
      TxnRequest body = guarded.build();
      boolean writes = writes(body.getThenList()) || writes(body.getElseList());
      return guards.call(
          rpcClient,
          new RpcCall<>(
              writes ? WriteMethods.TXN : WriteMethods.READ_TXN,
              Route.LEADER,
              false,
              header -> body.toBuilder().setHeader(header).build(),
              (header, answer) -> Responses.txn(header, whole(body, answer))));
    }

    /** Nodes of 1.2.0 cut a list without a limit, and so do writes below feature level 9. */
    private static TxnResponse whole(TxnRequest request, TxnResponse answer) {
      var branch = answer.getSucceeded() ? request.getThenList() : request.getElseList();
      for (int i = 0; i < Math.min(branch.size(), answer.getResultsCount()); i++) {
        if (answer.getResults(i).getList().getMore() && branch.get(i).getList().getLimit() == 0) {
          String field = (answer.getSucceeded() ? "then[" : "else[") + i + "].list.limit";
          String cut =
              "a list in a transaction returns at most 1,000 facts or 1 MiB, and this one has"
                  + " more: set its limit, or list outside the transaction";
          throw new RpcCall.Unusable(
              writes(branch)
                  ? new OutcomeUnknownException(
                      cut + ". The transaction has committed at revision " + answer.getRevision(),
                      null)
                  : new InvalidRequestException(Reason.REPLY_TOO_LARGE, cut, field, null));
        }
      }
      return answer;
    }

    private static boolean writes(List<dev.stele.proto.v1.Operation> branch) {
      return branch.stream().anyMatch(step -> step.hasPut() || step.hasDelete());
    }

    private static dev.stele.proto.v1.Compare message(Compare compare) {
      dev.stele.proto.v1.Compare.Builder message =
          dev.stele.proto.v1.Compare.newBuilder()
              .setKey(Requests.bytes(compare.key()))
              .setRelation(dev.stele.proto.v1.Compare.Relation.valueOf(compare.relation().name()));
      switch (compare.target()) {
        case Compare.Exists(boolean exists) -> message.setExists(exists);
        case Compare.CreateRevision(long revision) -> message.setCreateRevision(revision);
        case Compare.ModRevision(long revision) -> message.setModRevision(revision);
        case Compare.Version(long version) -> message.setVersion(version);
        case Compare.LeaseToken(long token) -> message.setLeaseToken(token);
        case Compare.Body body -> message.setBody(Requests.bytes(body.bytes().clone()));
      }
      return message.build();
    }

    private static dev.stele.proto.v1.Operation message(Operation operation) {
      dev.stele.proto.v1.Operation.Builder message = dev.stele.proto.v1.Operation.newBuilder();
      switch (operation) {
        case Operation.Put put -> {
          dev.stele.proto.v1.Operation.Put.Builder builder =
              message
                  .getPutBuilder()
                  .setKey(Requests.bytes(put.key()))
                  .setBody(Requests.bytes(put.body()))
                  .setUnbind(put.unbinds());
          put.lease().ifPresent(lease -> builder.setLease(Requests.lease(lease)));
        }
        case Operation.Delete delete ->
            message.getDeleteBuilder().setKey(Requests.bytes(delete.key()));
        case Operation.DeleteAll(Selector.Range range) ->
            message.getDeleteBuilder().setRange(Requests.range(range));
        case Operation.DeleteAll all ->
            message.getDeleteBuilder().setPrefix(Requests.prefix(all.selector()));
        case Operation.Get get -> message.getGetBuilder().setKey(Requests.bytes(get.key()));
        case Operation.ListFacts list -> message.setList(message(list));
      }
      return message.build();
    }

    private static dev.stele.proto.v1.Operation.List message(Operation.ListFacts list) {
      dev.stele.proto.v1.Operation.List.Builder message =
          dev.stele.proto.v1.Operation.List.newBuilder()
              .setLimit(list.limit())
              .setKeysOnly(list.keysOnly());
      if (list.selector() instanceof Selector.Range range) {
        message.setRange(Requests.range(range));
      } else {
        message.setPrefix(Requests.prefix(list.selector()));
      }
      return message.build();
    }
  }
}
