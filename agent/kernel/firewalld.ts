/** The host's firewalld. */
export interface Firewalld {
  /**
   * Runs firewall-cmd(1), and returns its output.
   * @param tolerated non-zero exit codes that count as success
   * @throws `firewalld-failed` (unavailable)
   */
  run(args: readonly string[], tolerated?: readonly number[]): Promise<string>
}
