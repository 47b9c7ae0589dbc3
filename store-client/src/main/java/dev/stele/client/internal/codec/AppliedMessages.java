// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import dev.stele.client.AppliedQuery;
import dev.stele.client.AppliedReport;
import dev.stele.client.Selector;
import dev.stele.proto.v1.AwaitAppliedRequest;
import dev.stele.proto.v1.AwaitAppliedResponse;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.proto.v1.WatchSelector;
import dev.stele.proto.v1.WatcherStanding;

/** Translates {@link AppliedQuery} and {@link AppliedReport}. */
public final class AppliedMessages {
  private AppliedMessages() {}

  /** The message of a query. */
  public static AwaitAppliedRequest request(RequestHeader header, AppliedQuery query) {
    AwaitAppliedRequest.Builder request =
        AwaitAppliedRequest.newBuilder()
            .setHeader(header)
            .setRevision(query.revision())
            .addAllExpected(query.expected());
    switch (query.need()) {
      case AppliedQuery.All _ -> {}
      case AppliedQuery.Count(int watchers) -> request.setCount(watchers);
      case AppliedQuery.Percent(int percent) -> request.setPercent(percent);
    }
    query.selector().ifPresent(selector -> request.setSelector(selector(selector)));
    return request.build();
  }

  private static WatchSelector selector(Selector selector) {
    WatchSelector.Builder message = WatchSelector.newBuilder();
    switch (selector) {
      case Selector.All _ -> {}
      case Selector.Prefix prefix -> message.setPrefix(Requests.prefix(prefix));
      case Selector.Range range -> message.setRange(Requests.range(range));
    }
    return message.build();
  }

  /**
   * Reads the report. Throws an IllegalArgumentException if it has values that this client does not
   * know.
   */
  public static AppliedReport report(ResponseHeader header, AwaitAppliedResponse message) {
    return new AppliedReport(
        AppliedReport.Outcome.valueOf(message.getOutcome().name()),
        message.getWatchersList().stream().map(AppliedMessages::watcher).toList(),
        message.getUnheardNodesList(),
        Responses.info(header));
  }

  private static AppliedReport.Watcher watcher(WatcherStanding message) {
    boolean several = message.getLastRefused() != 0;
    return new AppliedReport.Watcher(
        message.getName(),
        AppliedReport.State.valueOf(message.getState().name()),
        message.getNode(),
        message.getIncarnation(),
        message.getApplied(),
        message.getRefused(),
        message.getRefusal(),
        message.getConnected(),
        several ? message.getLastRefused() : message.getRefused(),
        several ? message.getLastRefusal() : message.getRefusal());
  }
}
