// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.model;

/**
 * Rewords refusals for responses. Sessions store a refusal's message and the state hash covers it,
 * so the rules of a released feature level must keep producing the original text.
 */
public final class RefusalWording {
  /** The stored phrase, and what a response says instead. */
  private static final String[][] PHRASES = {
    {"run `stele cluster level --raise`", "`stele cluster status` shows what holds the level back"},
    {" stands at revision ", " is at revision "},
    {" stands at epoch ", " is at epoch "},
    {"and the claim stands at ", "but the claim's epoch is "},
    {"level: the store stands at ", "level: the cluster is at level "},
    {", the store stands at ", ", but the current revision is "},
    {" is over: it stands at ", " has ended: the current incarnation is "},
    {" stands, and is not of member ", " exists, and does not belong to member "},
    {": nobody holds it", ": it has expired or was released"},
    {": nobody owns it", ": it has no owner"},
    {"and nobody owns what is ", "but a claim has no owner while it is "},
    {", the most that can be", ", which is the limit"},
    {", the most that may be", ", which is the limit"},
    {", the most that one may", ", which is the limit per owner"},
    {", the most that it does", ", which is the limit"},
    {", the most it allows", ", which is its limit"},
    {" takes no puts", " does not allow puts"},
    {" takes no deletes", " does not allow deletes"},
    {"is no limit: right are ", "is not a valid limit: use "},
    {", which is no way to begin", ", which is not valid for a new member"},
    {", which nobody says of oneself", ", which a member cannot report"},
    {"what was touched is never handed on", "its pool does not reuse claims"},
    {" was another write before", " was already used for a different write"},
    {"a transaction looks at no more than ", "a transaction may read at most "},
    {"those included that it does not return", "including those that it does not return"},
  };

  private RefusalWording() {}

  public static String of(String stored) {
    String text = stored;
    for (String[] phrase : PHRASES) {
      text = text.replace(phrase[0], phrase[1]);
    }
    return text;
  }
}
