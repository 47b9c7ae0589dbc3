// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.CompactRequest;
import dev.stele.proto.v1.CompactResponse;
import dev.stele.proto.v1.DeleteRequest;
import dev.stele.proto.v1.DeleteResponse;
import dev.stele.proto.v1.FindRequest;
import dev.stele.proto.v1.FindResponse;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.GetResponse;
import dev.stele.proto.v1.HistoryRequest;
import dev.stele.proto.v1.HistoryResponse;
import dev.stele.proto.v1.ListRequest;
import dev.stele.proto.v1.ListResponse;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.proto.v1.RevisionRequest;
import dev.stele.proto.v1.RevisionResponse;
import dev.stele.proto.v1.TxnRequest;
import dev.stele.proto.v1.TxnResponse;
import dev.stele.server.admission.WriteAdmission;
import dev.stele.server.api.grpc.parse.FieldNames;
import dev.stele.server.api.grpc.parse.FilterParser;
import dev.stele.server.api.grpc.parse.PageToken;
import dev.stele.server.api.grpc.parse.ReadParser;
import dev.stele.server.api.grpc.parse.SessionParser;
import dev.stele.server.api.grpc.parse.TxnParser;
import dev.stele.server.api.grpc.parse.WriteParser;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.IdempotentWrite;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.FactPage;
import dev.stele.server.core.view.FoldedPage;
import dev.stele.server.core.view.KeyHistory;
import dev.stele.server.core.view.Kinds;
import dev.stele.server.core.view.PastFact;
import dev.stele.server.filter.Filter;
import dev.stele.server.filter.Filter.BadFilterException;
import dev.stele.server.filter.FilteredPage;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.CallRights;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.ReadExecutor;
import dev.stele.server.request.ReadExecutor.ReadBatch;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.WriteRouter;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Serves the facts: puts, deletes, transactions, reads, history, and their compaction. */
public final class FactsService {
  private final ResponseHeaders headers;
  private final WriteRouter writes;
  private final ReadExecutor reads;

  public FactsService(ResponseHeaders headers, WriteRouter writes, ReadExecutor reads) {
    this.headers = headers;
    this.writes = writes;
    this.reads = reads;
  }

  public CompletableFuture<CallResult<PutResponse>> put(Call call, PutRequest request) {
    RequestHeader header = header(call, request.getHeader());
    headers.check(header);
    return writes.write(
        call,
        SessionParser.once(header, WriteParser.put(request, headers.featureLevel())),
        ResponseMessages.answer(
            Put.Written.class,
            (written, duplicate) ->
                PutResponse.newBuilder()
                    .setHeader(headers.current())
                    .setRevision(written.revision())
                    .setCreateRevision(written.createRevision())
                    .setVersion(written.version())
                    .setDuplicate(duplicate)
                    .setBy(headers.keptName(call))
                    .setTimeMillis(written.timeMillis())
                    .build()));
  }

  public CompletableFuture<CallResult<DeleteResponse>> delete(Call call, DeleteRequest request) {
    RequestHeader header = header(call, request.getHeader());
    headers.check(header);
    return writes.write(
        call,
        SessionParser.once(header, WriteParser.delete(request)),
        ResponseMessages.answer(
            Delete.Deleted.class,
            field -> FieldNames.inRequest(request, field),
            (deleted, duplicate) ->
                DeleteResponse.newBuilder()
                    .setHeader(headers.current())
                    .setRevision(deleted.revision())
                    .setDeleted(deleted.count())
                    .setDuplicate(duplicate)
                    .build()));
  }

  public CompletableFuture<CallResult<TxnResponse>> txn(Call call, TxnRequest request) {
    return reads.alone(batch -> txn(call, request, batch));
  }

  /** As above; {@code batch} serves a transaction that writes nothing and lists nothing. */
  CompletableFuture<CallResult<TxnResponse>> txn(Call call, TxnRequest request, ReadBatch batch) {
    RequestHeader header = header(call, request.getHeader());
    headers.check(header);
    boolean readOnly = ReadOnlyTxn.writesNothing(request);
    // A write may have been forwarded, which hides its client, so it has one rule for all clients.
    boolean wholeLists =
        readOnly
            ? !WholeLists.readsPages(call, request)
            : headers.featureLevel() >= FeatureLevels.WHOLE_LISTS;
    Txn txn = TxnParser.txn(request, wholeLists, headers.featureLevel());
    Command command = SessionParser.once(header, txn);
    if (readOnly) {
      call.readOnly();
      return read(call, request, new ReadOnlyTxn(command, txn, writes.admission()), batch);
    }
    return writes.write(call, command, result -> answer(request, headers.current()).apply(result));
  }

  /** Any node can answer a transaction that changes nothing, without an entry in the log. */
  private CompletableFuture<CallResult<TxnResponse>> read(
      Call call, TxnRequest request, ReadOnlyTxn txn, ReadBatch batch) {
    ReadExecutor.SnapshotRead<TxnResponse> read =
        snapshot ->
            txn.answer(
                snapshot,
                call.caller().principal(),
                reads.rights(),
                answer(request, headers.header(snapshot.meta())));
    ReadConsistency fresh = new ReadConsistency.Linearizable();
    return txn.lists() ? reads.readPage(call, fresh, read) : batch.read(call, fresh, read);
  }

  private static Function<Result, CallResult<TxnResponse>> answer(
      TxnRequest request, ResponseHeader header) {
    return ResponseMessages.answer(
        Txn.Executed.class,
        field -> FieldNames.inRequest(request, field),
        (ran, duplicate) -> response(request, header, ran, duplicate));
  }

  public CompletableFuture<CallResult<CompactResponse>> compact(Call call, CompactRequest request) {
    RequestHeader header = header(call, request.getHeader());
    headers.check(header);
    return writes.write(
        call,
        SessionParser.once(header, WriteParser.compact(request)),
        ResponseMessages.answer(
            Compact.Compacted.class,
            (compacted, duplicate) ->
                CompactResponse.newBuilder()
                    .setHeader(headers.current())
                    .setFloor(compacted.floor())
                    .setDuplicate(duplicate)
                    .build()));
  }

  private static RequestHeader header(Call call, RequestHeader own) {
    return call.request() instanceof PipelinedCall pipelined ? pipelined.header(own) : own;
  }

  private static TxnResponse response(
      TxnRequest request, ResponseHeader header, Txn.Executed ran, boolean duplicate) {
    TxnResponse.Builder response =
        TxnResponse.newBuilder()
            .setHeader(header)
            .setRevision(ran.revision())
            .setSucceeded(ran.succeeded())
            .setDuplicate(duplicate);
    var branch = ran.succeeded() ? request.getThenList() : request.getElseList();
    for (int i = 0; i < ran.answers().size(); i++) {
      boolean keysOnly = i < branch.size() && branch.get(i).getList().getKeysOnly();
      response.addResults(ResponseMessages.result(ran.answers().get(i), keysOnly));
    }
    return response.build();
  }

  public CompletableFuture<CallResult<GetResponse>> get(Call call, GetRequest request) {
    return reads.alone(batch -> get(call, request, batch));
  }

  /** For the reads of calls that arrive together. */
  ReadBatch newReadBatch() {
    return reads.newBatch();
  }

  /** As above; {@code batch} serves it unless it is a historical read. */
  CompletableFuture<CallResult<GetResponse>> get(Call call, GetRequest request, ReadBatch batch) {
    headers.checkRead(header(call, request.getHeader()));
    ReadParser.Get get = ReadParser.get(request);
    ReadExecutor.SnapshotRead<GetResponse> read =
        snapshot -> {
          reads.rights().requireGet(snapshot, call, get.key());
          return get(snapshot, get);
        };
    // A historical read walks back change by change, which may be slow.
    return get.consistency() instanceof ReadConsistency.At
        ? reads.readPage(call, get.consistency(), read)
        : batch.read(call, get.consistency(), read);
  }

  private GetResponse get(StateStore.Snapshot snapshot, ReadParser.Get get) {
    GetResponse.Builder response =
        GetResponse.newBuilder().setHeader(headers.header(snapshot.meta()));
    Optional<Fact> fact = fact(snapshot, get);
    if (fact.isEmpty()) {
      requireKnown(snapshot, get.key(), "key");
    }
    fact.ifPresent(found -> response.setFact(ResponseMessages.fact(found)));
    return response.build();
  }

  /**
   * Rejects a kind that the store has no trace of: it was probably misspelled. A removed kind still
   * has its history.
   */
  private static void requireKnown(StateStore.Snapshot snapshot, Key key, String field) {
    if (snapshot.standing(key).isEmpty()) {
      requireKnown(snapshot, key.kind(), field);
    }
  }

  private static void requireKnown(StateStore.Snapshot snapshot, String kind, String field) {
    if (!kind.equals(KindNames.LEASE) && Kinds.policy(snapshot, kind).isEmpty()) {
      throw new RefusedException(
          Reason.UNKNOWN_KIND, field, WriteAdmission.unknownKind(kind, field));
    }
  }

  private static Optional<Fact> fact(StateStore.Snapshot snapshot, ReadParser.Get get) {
    if (get.consistency() instanceof ReadConsistency.At at) {
      long floor = snapshot.meta().floor();
      return snapshot
          .row(get.key())
          .flatMap(row -> PastFact.at(row, snapshot, at.revision(), floor));
    }
    return snapshot.fact(get.key());
  }

  public CompletableFuture<CallResult<ListResponse>> list(Call call, ListRequest request) {
    headers.checkRead(request.getHeader());
    ReadParser.List list = ReadParser.list(request);
    return reads.readPage(
        call,
        list.consistency(),
        snapshot -> {
          requireRead(snapshot, call, list);
          return list(snapshot, list);
        });
  }

  private void requireRead(StateStore.Snapshot snapshot, Call call, ReadParser.List list) {
    reads.rights().requireRead(snapshot, call, list.range());
    if (Permissions.isInside(list.rest()) && !Permissions.isInside(list.range())) {
      // A wider range skips the permissions, but a forged token can narrow it to them.
      reads.rights().requireRead(snapshot, call, list.rest());
    }
  }

  private ListResponse list(StateStore.Snapshot snapshot, ReadParser.List list) {
    StoreMeta meta = snapshot.meta();
    long epoch = epoch(meta, list.token());
    long revision =
        list.consistency() instanceof ReadConsistency.At at ? at.revision() : meta.revision();
    FoldedPage page = page(snapshot, list, revision);
    if (page.facts().isEmpty() && page.prefixes().isEmpty()) {
      list.kind().ifPresent(kind -> requireKnown(snapshot, kind, "prefix"));
    }
    if (page.continuesAfter().isPresent()) {
      reads.lists().continuesAt(revision);
    }
    ListResponse.Builder response =
        ListResponse.newBuilder()
            .setHeader(headers.header(meta))
            .setRevision(revision)
            .setKeysOnly(list.keysOnly())
            .setMore(page.continuesAfter().isPresent());
    byte[] suffix = list.countSuffix().toByteArray();
    page.facts().stream()
        .filter(fact -> suffix.length == 0 || !endsWith(fact.key().bytes().unsafeArray(), suffix))
        .forEach(fact -> response.addFacts(ResponseMessages.fact(fact)));
    if (suffix.length > 0) {
      response.setCounted(page.facts().size() - response.getFactsCount());
    }
    page.prefixes()
        .forEach(prefix -> response.addPrefixes(ByteString.copyFrom(prefix.unsafeArray())));
    page.continuesAfter()
        .map(last -> PageToken.behind(epoch, revision, list.range(), list.delimiter(), last))
        .ifPresent(token -> response.setNextPageToken(token.encoded()));
    return response.build();
  }

  public CompletableFuture<CallResult<FindResponse>> find(Call call, FindRequest request) {
    headers.checkRead(request.getHeader());
    ReadParser.Find find = ReadParser.find(request);
    return reads.readPage(
        call,
        find.list().consistency(),
        snapshot -> {
          requireRead(snapshot, call, find.list());
          try {
            if (find.list().token().isEmpty()) {
              find.filter().check(snapshot, List.of(find.list().range()));
            }
          } catch (BadFilterException e) {
            throw FilterParser.refusal(e);
          }
          return find(snapshot, find.list(), find.filter());
        });
  }

  private FindResponse find(StateStore.Snapshot snapshot, ReadParser.List list, Filter filter) {
    StoreMeta meta = snapshot.meta();
    long epoch = epoch(meta, list.token());
    long revision =
        list.consistency() instanceof ReadConsistency.At at ? at.revision() : meta.revision();
    FactPage.Size size = new FactPage.Size(list.limit(), Limits.PAGE_MAX_BYTES);
    FilteredPage page = new FilteredPage(filter, snapshot, revision, list.rest(), size);
    if (page.decided() == 0 && page.undecided().isEmpty()) {
      list.kind().ifPresent(kind -> requireKnown(snapshot, kind, "prefix"));
    }
    FindResponse.Builder response =
        FindResponse.newBuilder()
            .setHeader(headers.header(meta))
            .setRevision(revision)
            .setKeysOnly(list.keysOnly())
            .setDecided(page.decided())
            .addAllAbsentFields(page.absentFields());
    byte[] suffix = list.countSuffix().toByteArray();
    page.matches().stream()
        .filter(fact -> suffix.length == 0 || !endsWith(fact.key().bytes().unsafeArray(), suffix))
        .map(ResponseMessages::fact)
        .forEach(fact ->
            response.addFacts(list.keysOnly() ? fact.toBuilder().clearBody().build() : fact));
    if (suffix.length > 0) {
      response.setCounted(page.matches().size() - response.getFactsCount());
    }
    page.undecided().forEach(fact -> response.addUndecided(ResponseMessages.undecided(fact)));
    page.continuesAfter()
        .ifPresent(last -> {
          reads.lists().continuesAt(revision);
          PageToken token = PageToken.behind(epoch, revision, list.range(), filter.text(), last);
          response.setMore(true).setNextPageToken(token.encoded());
        });
    return response.build();
  }

  private static boolean endsWith(byte[] key, byte[] suffix) {
    int start = key.length - suffix.length;
    return start >= 0 && Arrays.equals(key, start, key.length, suffix, 0, suffix.length);
  }

  private static FoldedPage page(
      StateStore.Snapshot snapshot, ReadParser.List list, long revision) {
    if (list.delimiter().length() > 0) {
      FoldedPage.Level level = new FoldedPage.Level(list.range(), list.delimiter());
      Optional<Key> after = list.token().map(PageToken::last);
      return FoldedPage.read(
          snapshot, snapshot, revision, level, after, list.limit(), list.keysOnly());
    }
    return FoldedPage.of(
        revision == snapshot.meta().revision()
            ? FactPage.read(snapshot, list.rest(), list.limit(), list.keysOnly())
            : FactPage.readAt(
                snapshot, snapshot, revision, list.rest(), list.limit(), list.keysOnly()));
  }

  public CompletableFuture<CallResult<HistoryResponse>> history(Call call, HistoryRequest request) {
    headers.checkRead(request.getHeader());
    ReadParser.History history = ReadParser.history(request);
    return reads.readPage(
        call,
        history.consistency(),
        snapshot -> {
          reads.rights().requireRead(snapshot, call, history.key(), "key");
          return history(snapshot, history);
        });
  }

  private HistoryResponse history(StateStore.Snapshot snapshot, ReadParser.History history) {
    StoreMeta meta = snapshot.meta();
    long epoch = epoch(meta, history.token());
    long revision =
        history.consistency() instanceof ReadConsistency.At at ? at.revision() : meta.revision();
    KeyHistory page =
        history.token().isPresent()
            ? behind(snapshot, history, history.token().get().lastChange())
            : first(snapshot, history, revision);
    if (page.changes().isEmpty()) {
      requireKnown(snapshot, history.key(), "key");
    }
    HistoryResponse.Builder response = HistoryResponse.newBuilder().setHeader(headers.header(meta));
    page.changes().forEach(change -> response.addChanges(ResponseMessages.change(change)));
    if (page.more()) {
      Position last = page.changes().get(page.changes().size() - 1).at();
      response
          .setMore(true)
          .setNextPageToken(PageToken.behind(epoch, revision, history.key(), last).encoded());
    }
    return response.build();
  }

  private static KeyHistory first(
      StateStore.Snapshot snapshot, ReadParser.History history, long revision) {
    long floor = snapshot.meta().floor();
    return snapshot
        .standing(history.key())
        .map(row -> KeyHistory.first(row, snapshot, revision, history.limit(), floor))
        .orElseGet(() -> new KeyHistory(List.of(), false));
  }

  /** The token may be forged. It must not lead into the history of another key. */
  private static KeyHistory behind(
      StateStore.Snapshot snapshot, ReadParser.History history, Position last) {
    boolean othersChange =
        snapshot.change(last).map(change -> !change.key().equals(history.key())).orElse(false);
    if (othersChange) {
      throw new RefusedException(
          Reason.INVALID_FIELD, "page_token", "page_token belongs to a different query");
    }
    return KeyHistory.behind(last, snapshot, history.limit(), snapshot.meta().floor());
  }

  public CompletableFuture<CallResult<RevisionResponse>> revision(
      Call call, RevisionRequest request) {
    headers.checkRead(request.getHeader());
    RevisionQuery query = RevisionQuery.of(request);
    return reads.readPage(
        call,
        query.consistency(),
        snapshot -> query.answer(snapshot).setHeader(headers.header(snapshot.meta())).build());
  }

  private static long epoch(StoreMeta meta, Optional<PageToken> token) {
    long epoch = meta.identity().map(ClusterIdentity::epoch).orElse(0L);
    if (token.isPresent() && token.get().epoch() != epoch) {
      throw new RefusedException(
          Reason.WRONG_EPOCH,
          "page_token",
          "page_token is from cluster epoch " + token.get().epoch() + ", this is epoch " + epoch);
    }
    return epoch;
  }

  /**
   * A transaction that writes nothing, whichever branch runs. The core evaluates it on a snapshot,
   * as it would from the log. It changes nothing, so no log entry is needed.
   */
  private static final class ReadOnlyTxn {

    /** A transaction that only reads does not use it. */
    private static final Stamp NO_STAMP = new Stamp(0, 0, 0);

    private final Command command;
    private final Txn txn;
    private final WriteAdmission admission;

    /**
     * @param command {@code txn}, or the idempotent write around it
     */
    ReadOnlyTxn(Command command, Txn txn, WriteAdmission admission) {
      this.command = command;
      this.txn = txn;
      this.admission = admission;
    }

    /** Whether neither branch of {@code request} writes. */
    static boolean writesNothing(TxnRequest request) {
      return readsOnly(request.getThenList()) && readsOnly(request.getElseList());
    }

    private static boolean readsOnly(List<dev.stele.proto.v1.Operation> branch) {
      return branch.stream().allMatch(step -> step.hasGet() || step.hasList());
    }

    /** Whether it lists facts, and so may scan many more than it names. */
    boolean lists() {
      return lists(txn.then()) || lists(txn.orElse());
    }

    private static boolean lists(List<Operation> branch) {
      return branch.stream().anyMatch(Operation.ListFacts.class::isInstance);
    }

    /**
     * Evaluates the transaction on {@code snapshot}. If its session has a stored response for its
     * sequence number, returns that one, as the log would. A new response is not stored: the read
     * is safe to retry.
     *
     * @throws RefusedException when it is rejected
     */
    TxnResponse answer(
        StateStore.Snapshot snapshot,
        Principal caller,
        CallRights rights,
        Function<Result, CallResult<TxnResponse>> responses) {
      Command asked = txn;
      if (command instanceof IdempotentWrite && WriteAdmission.decidedBefore(command, snapshot)) {
        asked = command;
      } else {
        Optional<Refusal> unknown = admission.unknownKind(txn);
        if (unknown.isPresent()) {
          throw new RefusedException(Failure.of(unknown.get()));
        }
        rights.requireReads(snapshot, caller, txn);
      }
      Command sent = new CallerCommand(caller, asked);
      CallResult<TxnResponse> answer = responses.apply(sent.decide(snapshot, NO_STAMP).result());
      if (answer instanceof CallResult.Given<TxnResponse> given) {
        return given.message();
      }
      throw new RefusedException(((CallResult.Failed<TxnResponse>) answer).failure());
    }
  }
}
