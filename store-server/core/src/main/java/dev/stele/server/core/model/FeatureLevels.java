// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.model;

/**
 * What each feature level changed. The level is part of the replicated state, so all nodes change
 * their rules at the same log entry, whatever release they run. Level 1 is the first release.
 *
 * <p>A rule checks {@code view.meta().featureLevel()} and nothing else. Everything that a client
 * can see of a rule depends on the level, even the text of a refusal: sessions keep answers, and
 * they are part of the state.
 */
public final class FeatureLevels {
  /**
   * When a write is fenced because the lease has another holder, the refusal names the holder and
   * the token.
   */
  public static final int FENCED_NAMES_HOLDER = 2;

  /**
   * Limits how much the commands of one entry may read: {@link Limits#ENTRY_LOADED_BYTES}, {@link
   * Limits#TXN_MAX_LOADED_BYTES}.
   */
  public static final int BOUNDED_ENTRIES = 3;

  /**
   * Changes no rule of the state. From this level on, no node of the first release can be in the
   * cluster. Only that release asks for the cluster's secret itself; later nodes prove that they
   * know it without sending it.
   */
  public static final int SECRET_STAYS_HERE = 3;

  /**
   * The facts of kind {@code stele-auth} decide what callers may do. Below this level, it is an
   * ordinary user-defined kind.
   */
  public static final int PERMISSIONS = 3;

  /** Limits the rows and the memory of commands and entries: {@link Limits#ENTRY_ROWS}. */
  public static final int METERED_WORK = 4;

  /**
   * The log refuses writes of denied callers and of deleted tokens in every mode, and knows the
   * public keys of callers. Below this level only the API listener does.
   */
  public static final int STRICT_DENIALS = 4;

  /** The role {@code backup} is built in, unless a fact defines a role of that name. */
  public static final int BACKUP_ROLE = 4;

  /**
   * The kind {@code stele-etcd} holds the keys of etcd clients, and the log supports their
   * commands. Below this level, it is an ordinary user-defined kind.
   */
  public static final int ETCD = 4;

  /** Changes no rule of the state. Log entries may carry the trace contexts of their commands. */
  public static final int TRACES = 4;

  /** Changes no rule of the state. Every leader accepts forwarded writes in batches. */
  public static final int FORWARDED_BATCHES = 5;

  /**
   * A caller can use an etcd lease only if it granted it, or it has keys and may write them all.
   */
  public static final int ETCD_LEASE_OWNERS = 5;

  /** The log accepts etcd transactions up to {@link EtcdLimits#CEILING}. */
  public static final int ETCD_LARGE_REQUESTS = 5;

  /** The facts {@code stele-auth/tenant/NAME} define tenants, and rules can name them. */
  public static final int TENANTS = 5;

  /** Facts under {@link EtcdKeys#MEMBER_PREFIX} complete etcd's member list. */
  public static final int ETCD_MEMBERS = 5;

  /** Roles may be empty, and rules may name ranges of etcd keys. */
  public static final int ETCD_USERS = 5;

  /**
   * The role {@code relay} is built in, unless a fact defines a role of that name, and nodes feed
   * relays.
   */
  public static final int RELAYS = 5;

  /** Deleted keys that a command passes over do not count against {@link Limits#ENTRY_ROWS}. */
  public static final int FREE_TOMBSTONES = 6;

  /**
   * Only a caller that may write a tenant can name it as an etcd lease's holder. A tenant gets no
   * prefix with keys on another tenant's lease. Only the mode {@code enforce} keeps other keys off
   * a tenant's lease.
   */
  public static final int TENANT_LEASES = 6;

  /** Admins can open sessions and change permissions in a store that is full. */
  public static final int ADMIN_RESERVE = 6;

  /** A restored store has no identity until its first leader chooses one of {@link Epochs}. */
  public static final int TIMED_EPOCHS = 6;

  /** Facts and changes have the time of their log entry: see {@link StoreMeta#at}. */
  public static final int CHANGE_TIMES = 6;

  /** Changes no rule of the state. A native put of an etcd key may be as large as an etcd put. */
  public static final int LARGE_ETCD_PUTS = 6;

  /** Changes no rule of the state. The Raft configuration may name incarnations of nodes. */
  public static final int INCARNATIONS = 6;

  /** A restored store with small revisions begins its epoch on {@link RevisionScale#SHORT}. */
  public static final int SHORT_REVISIONS = 7;

  /** The store records since when its changes have times: {@link StoreMeta#timesSinceMillis}. */
  public static final int TIMES_START = 7;

  /** Changes no rule of the state. The index of heads has hashes, and covers large kinds. */
  public static final int HASHED_HEADS = 7;

  /** A store may grow to {@link Limits#STORE_MAX_BYTES}. */
  public static final int LARGE_STORE = 7;

  /** Changes no rule of the state. A member can change its addresses, and a removed id return. */
  public static final int MEMBER_UPDATES = 8;

  /** Changes no rule of the state. A login of an etcd user gets a token that expires. */
  public static final int LOGIN_TOKENS = 9;

  /** The log accepts lists that refuse their transaction instead of returning a part. */
  public static final int WHOLE_LISTS = 9;

  /** A caller that may acquire a lease may also use it as a guard. */
  public static final int HOLDER_GUARDS = 9;

  /** Changes no rule of the state. An entry has the ids of the writes that followers forwarded. */
  public static final int WRITE_IDS = 9;

  /** A put of a bound fact must name a lease, or ask to unbind the fact. */
  public static final int EXPLICIT_UNBINDING = 9;

  /** The log accepts tentative acquisitions, whose LEASE_HELD no session stores. */
  public static final int TENTATIVE_ACQUISITIONS = 9;

  private FeatureLevels() {}
}
