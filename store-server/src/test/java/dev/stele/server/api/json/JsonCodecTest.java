// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.sun.management.ThreadMXBean;
import dev.stele.proto.v1.DesiredState;
import dev.stele.proto.v1.Fact;
import dev.stele.proto.v1.ListMembersRequest;
import dev.stele.proto.v1.ListRequest;
import dev.stele.proto.v1.ListResponse;
import dev.stele.proto.v1.NodeHash;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.TxnRequest;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The exact JSON that callers write and read. Single quotes stand for double ones. */
final class JsonCodecTest {
  private static final MessageWriter WRITER = new MessageWriter("blob"::equals);

  private static Message read(Message type, String json) {
    return MessageReader.read(type, json.replace('\'', '"').getBytes(StandardCharsets.UTF_8));
  }

  private static PutRequest put(String json) {
    return (PutRequest) read(PutRequest.getDefaultInstance(), json);
  }

  private static String written(Message message) {
    return WRITER.text(message).replace('"', '\'');
  }

  private static Failure failure(ThrowingCallable reading) {
    Failure failure = catchThrowableOfType(RefusedException.class, reading).failure();
    assertThat(failure.reason()).isEqualTo(Reason.INVALID_FIELD);
    return failure;
  }

  @Test
  void aBodyIsReadByTheKindOfItsKeyWhicheverComesFirst() {
    PutRequest expected =
        PutRequest.newBuilder()
            .setKey(ByteString.copyFromUtf8("desired/é"))
            .setBody(DesiredState.newBuilder().setReplicas(5).build().toByteString())
            .setIfRevision(7)
            .build();
    assertThat(put("{'key':'desired/é','body':{'replicas':5},'ifRevision':7}")).isEqualTo(expected);
    assertThat(put("{'body': {'replicas': '5'},\n 'if_revision': '7', 'key': 'desired/é'}"))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          doc/a        | { 'é' : [1.10, -0, 1e999] }  | { 'é' : [1.10, -0, 1e999] }
          doc/a        | 'a\\nb'                      | 'a\\nb'
          doc/a        | -12.50                       | -12.50
          doc/a        | true                         | true
          doc/a        | null                         | null
          doc/a        | {'base64':'aGk=','more':1}   | {'base64':'aGk=','more':1}
          doc/a        | {'base64':7}                 | {'base64':7}
          blob/a       | {'base64':'aGk='}            | hi
          blob/a       | {'base64':'Pz8_Pj4-'}        | ???>>>
          stele-auth/a | 'read /'                     | read /
          """)
  void otherBodiesAreStoredAsGiven(String key, String body, String stored) {
    for (String json : List.of("{'key':'K','body':B}", "{ 'body' : B , 'key' : 'K' }")) {
      assertThat(put(json.replace("K", key).replace("B", body)).getBody().toStringUtf8())
          .isEqualTo(stored.replace('\'', '"'));
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          desired/a    | ``                | {'replicas':0,'paused':false,'specDigest':'','specLocation':''}
          desired/a    | hi                | {'base64':'aGk='}
          doc/a        | ` {'a':~ 1.10}~`  | {'a':  1.10}
          doc/a        | {'a':1}{'a':2}    | {'base64':'eyJhIjoxfXsiYSI6Mn0='}
          doc/a        | '\\q'             | {'base64':'IlxxIg=='}
          doc/a        | {'base64':''}     | {'base64':'eyJiYXNlNjQiOiIifQ=='}
          blob/a       | 12                | {'base64':'MTI='}
          stele-auth/a | read /~write /    | 'read /\\nwrite /'
          """)
  void bodiesAreWrittenOnOneLineByTheirKind(String key, String stored, String json) {
    Fact fact =
        Fact.newBuilder()
            .setKey(ByteString.copyFromUtf8(key))
            .setBody(ByteString.copyFromUtf8(stored.replace('~', '\n').replace('\'', '"')))
            .setVersion(1)
            .build();
    assertThat(written(fact))
        .isEqualTo(
            "{'key':'%s','body':%s,'createRevision':0,'modRevision':0,'version':1,'by':'','timeMillis':0}",
            key, json);
  }

  @Test
  void revisionsAreNumbersAndHashesAreStrings() {
    assertThat(written(NodeHash.newBuilder().setRevision(1L << 40).setHash(-2).build()))
        .isEqualTo(
            "{'id':'','appliedIndex':0,'revision':1099511627776,'hash':'fffffffffffffffe',"
                + "'detail':''}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          {'ifRevison':1}                     | ifRevison          | is not a field of PutRequest, which has header, key
          {'ifrevision':1}                    | ifrevision         | is not a field
          {'ifRevision':null}                 | ifRevision         | but is null: omit a field
          {'ifRevision':''}                   | ifRevision         | must be an integer
          {'ifRevision':-1}                   | ifRevision         | must be an integer
          {'ifRevision':1.5}                  | ifRevision         | but is 1.5
          {'ifRevision':'٣'}                  | ifRevision         | must be an integer
          {'ifRevision':18446744073709551616} | ifRevision         | from 0 to 2^64-1
          {'ifRevision':1,'ifRevision':2}     | ifRevision         | Duplicate Object property
          {'ifRevision':1,'if_revision':2}    | if_revision        | is given twice
          {'ifRevision':1,'ifAbsent':true}    | ifAbsent           | cannot be combined with ifRevision
          {'ifAbsent':'true'}                 | ifAbsent           | must be true or false
          {'guards':{}}                       | guards             | must be an array
          {'guards':null}                     | guards             | must be an array
          {'guards':[{},{'tokn':1}]}          | guards[1].tokn     | is not a field of LeaseRef
          {'guards':[null]}                   | guards[0]          | must be an object
          {'key':7}                           | key                | must be a string, but is 7
          {'key':'a\\ud800'}                  | key                | unpaired surrogate
          {'header':{'session':{'id':'?'}}}   | header.session.id  | must be a base64 string
          {'key':'desired/a','body':{'r':1}}  | body.r             | is not a field of DesiredState
          {'key':'desired/a','body':'x'}      | body               | must be an object
          {'key':'claim/a','body':{'state':'X'}} | body.state      | one of IDLE, OWNED
          {'key':'doc/a','body':{'a':1,'a':1}} | body.a            | Duplicate Object property
          {'key':'doc/a','body':{'base64':'?'}} | body             | is not valid base64
          {'key':'stele-auth/a','body':{}}    | body               | must be a string
          {'key':'doc/a'                      | key                | is not valid JSON at line 1, column 15
          {} {}                               | request            | has more JSON
          []                                  | request            | must be an object, but is an array
          key=a                               | request            | is not valid JSON
          """)
  void badInputIsRefusedWithItsField(String json, String field, String message) {
    Failure failure = failure(() -> put(json));
    assertThat(failure.field()).isEqualTo(field);
    assertThat(failure.message()).startsWith(field + " ").contains(message).doesNotContain("`");
  }

  @Test
  void onlyUtf8IsRead() {
    for (var charset : List.of(StandardCharsets.UTF_16, StandardCharsets.ISO_8859_1)) {
      byte[] json = "{\"key\":\"é\"}".getBytes(charset);
      assertThat(failure(() -> MessageReader.read(PutRequest.getDefaultInstance(), json)).message())
          .isEqualTo("request is not valid UTF-8");
    }
  }

  @Test
  void nestingIsBounded() {
    int most = JsonSyntax.MAX_DEPTH - 1;
    assertThat(put("{'body':" + "[".repeat(most) + "]".repeat(most) + "}").getBody())
        .hasSize(2 * most);
    assertThat(failure(() -> put("{'body':" + "[".repeat(most + 1))).message())
        .contains("nesting depth (73) exceeds the maximum allowed (72)");
  }

  @Test
  void theNumberOfElementsIsBounded() {
    String most = "{'then':[" + "{},".repeat(MessageReader.MAX_ELEMENTS - 1) + "{}";
    TxnRequest type = TxnRequest.getDefaultInstance();
    assertThat(((TxnRequest) read(type, most + "]}")).getThenCount())
        .isEqualTo(MessageReader.MAX_ELEMENTS);
    assertThat(failure(() -> read(type, most + ",{}]}")).field()).isEqualTo("then[100000]");
  }

  @Test
  void anErrorRepeatsOnlyTheStartOfALongName() {
    assertThat(failure(() -> put("{'" + "x".repeat(40_000) + "':1}")).field()).hasSize(65);
  }

  private static Map<String, List<String>> query(String... namesAndValues) {
    Map<String, List<String>> query = new LinkedHashMap<>();
    for (int i = 0; i < namesAndValues.length; i += 2) {
      query.put(namesAndValues[i], List.of(namesAndValues[i + 1].split(";", -1)));
    }
    return query;
  }

  @Test
  void aQueryMeansTheSameAsJson() {
    Message list = ListRequest.getDefaultInstance();
    assertThat(
            QueryReader.read(
                list,
                query("range.from", "a", "read.local", "", "range.to", "b", "pageToken", "Pj4 ")))
        .isEqualTo(
            read(list, "{'range':{'from':'a','to':'b'},'read':{'local':{}},'pageToken':'Pj4+'}"));
    Message members = ListMembersRequest.getDefaultInstance();
    assertThat(
            QueryReader.read(
                members, query("health", "LOST;HEALTHY", "labels", "{\"name\":\"a\"}")))
        .isEqualTo(read(members, "{'health':['LOST','HEALTHY'],'labels':[{'name':'a'}]}"));
  }

  @Test
  void aQueryIsAsStrictAsJson() {
    Map.of(
            "prefx", query("prefx", "a"),
            "limit", query("limit", "1;2"),
            "keysOnly", query("keysOnly", "yes"),
            "range.to", query("prefix", "a", "range.to", "b"),
            "read.at", query("read.local", "", "read.at", "1"),
            "read.atLeast", query("read", "{}", "read.atLeast", "1"),
            "prefix.x", query("prefix.x", "a"))
        .forEach((field, query) ->
            assertThat(
                    failure(() -> QueryReader.read(ListRequest.getDefaultInstance(), query))
                        .field())
                .isEqualTo(field));
  }

  @Test
  void aDocumentThatEscapesTheNameBase64IsWrapped() {
    ByteString body = ByteString.copyFromUtf8("{\"\\u0062ase64\":\"\"}");
    assertThat(JsonBodies.asDocument(body)).isEmpty();
  }

  @Test
  void aListAllocatesLittleForEachFact() throws IOException {
    Fact fact =
        Fact.newBuilder()
            .setKey(ByteString.copyFromUtf8("doc/a"))
            .setBody(ByteString.copyFromUtf8("{\"a\":1}"))
            .setVersion(1)
            .build();
    ListResponse list =
        ListResponse.newBuilder().addAllFacts(Collections.nCopies(1_000, fact)).build();
    var threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    WRITER.writeLine(list, OutputStream.nullOutputStream());
    long before = threads.getCurrentThreadAllocatedBytes();
    WRITER.writeLine(list, OutputStream.nullOutputStream());
    assertThat((threads.getCurrentThreadAllocatedBytes() - before) / 1_000).isLessThan(2_000);
  }
}
