// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static dev.stele.server.api.grpc.parse.RequestFields.invalid;

import dev.stele.proto.v1.AddNodeRequest;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import java.util.regex.Pattern;

/** Parses requests that change the nodes of the cluster. */
public final class NodeParser {
  /** The same rule as for {@code node.id} in the configuration. */
  private static final Pattern ID = Pattern.compile("[a-z0-9][a-z0-9-]{0,62}");

  private NodeParser() {}

  public static Membership.Add add(AddNodeRequest request) {
    String id = id(request.getId());
    AddressParser.require(request.getApi(), "api");
    AddressParser.require(request.getRaft(), "raft");
    if (request.getApi().equals(request.getRaft())) {
      throw invalid("raft", "is the same as api: every listener needs an address of its own");
    }
    return new Membership.Add(
        new NodeAddress(id, request.getApi(), request.getRaft()), request.getLearner());
  }

  public static String id(String id) {
    if (!ID.matcher(id).matches()) {
      throw invalid(
          "id", "must be 1 to 63 characters of a-z, 0-9 and -, and must not start with -");
    }
    return id;
  }
}
