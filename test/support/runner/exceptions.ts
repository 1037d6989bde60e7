/** What a run tolerates. Any other second try or skip fails it. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'

/** Files that are run once more when they fail, each with the fault that is still to be mended. Keep it short. */
export const KNOWN_FLAKY: Readonly<Record<string, string>> = {}

export interface ExpectedSkip {
  readonly reason: RegExp
  /** Whether this machine is one that cannot run the test. */
  readonly applies: () => boolean
}

const hasCgroupsV2 = (): boolean => existsSync('/sys/fs/cgroup/cgroup.controllers')

/** Only for what deploy/setup/install.sh cannot give a machine. */
export const EXPECTED_SKIPS: readonly ExpectedSkip[] = [
  { reason: /needs? root/, applies: () => process.getuid?.() !== 0 },
  { reason: /x86|x64/, applies: () => process.arch !== 'x64' },
  { reason: /cgroup version 1|version 1 of cgroups/, applies: hasCgroupsV2 },
  { reason: /^needs micromamba/, applies: () => spawnSync('micromamba', ['--version']).error !== undefined },
  { reason: /FUSE/, applies: () => !existsSync('/dev/fuse') },
  // These test what Shoal does without a feature of the host, and have looked for it themselves.
  { reason: /^this kernel has WireGuard|^this host's libnftables reads such sets/, applies: () => true },
]

export const isExpectedSkip = (reason: string, expected = EXPECTED_SKIPS): boolean =>
  expected.some(skip => skip.reason.test(reason) && skip.applies())
