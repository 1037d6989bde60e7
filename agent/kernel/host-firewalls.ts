/** A rule of `iptables-legacy`, which nftables does not list. */
export interface LegacyRule {
  /** Interface names. A final "+" is a wildcard, and "" means any interface. */
  readonly from: LegacyInterface
  readonly to: LegacyInterface
  /** The rule has further conditions: addresses, protocols, extensions. */
  readonly hasOtherConditions: boolean
  /** `next`: the rule only counts, logs or marks. A number is the index of the first rule of a user-defined chain. */
  readonly verdict: 'accept' | 'drop' | 'return' | 'next' | number
}
export interface LegacyInterface {
  readonly name: string
  readonly isInverted: boolean
}

/**
 * The filter table: all rules in order, and the index of the first rule of the FORWARD chain. The chain's last rule is
 * its policy.
 */
export interface LegacyFilter {
  readonly rules: readonly LegacyRule[]
  readonly forward: number
  /** Index of the first rule of each user-defined chain, by name. */
  readonly chains?: ReadonlyMap<string, number>
}

/** The tables of `iptables-legacy`, which apply in addition to nftables. */
export interface LegacyTables {
  /** Undefined if the table does not exist. */
  filter(family: 4 | 6): LegacyFilter | undefined
}

/** The host's firewalld. */
export interface Firewalld {
  /**
   * Runs firewall-cmd(1), and returns its output.
   * @param tolerated non-zero exit codes that count as success
   * @throws `firewalld-failed` (unavailable)
   */
  run(args: readonly string[], tolerated?: readonly number[]): Promise<string>
}
