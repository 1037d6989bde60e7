/**
 * The long tests that continuous integration runs, in ten turns: each landing runs one turn's whatever it changes
 * (choose-long-tests.ts). A new test goes into the turn with the fewest seconds; a test of this table says which it is.
 */
export interface LongTest {
  /** From the repository's root. */
  readonly file: string
  /** On two quiet cores. A run prints what is far off. */
  readonly seconds: number
  /** Beginnings of paths whose changes the test may notice; none stands for everything. */
  readonly covers: readonly string[]
}

const row = (name: string, seconds: number, covers = ''): LongTest => ({
  file: `test/hosts/${name}.test.ts`,
  seconds,
  covers: covers === '' ? [] : covers.split(' '),
})

/** Seconds that are off by more than this are reported. */
const SECONDS_OFF = 30

export const TURNS: readonly (readonly LongTest[])[] = [
  [
    row('machines/crowded', 500, 'agent/network agent/engine agent/kernel src/daemon deploy'),
    row('long/backup-repositories', 200, 'agent/volumes/backup src/api/swarm/volume'),
  ],
  [
    row('machines/cluster', 600, 'src/node src/daemon manager/raft agent/network deploy'),
    row('long/failed-joins', 80, 'src/node manager/raft manager/dispatcher'),
  ],
  [
    row('long/fuzz', 80, 'src/http src/base src/daemon/api agent/engine'),
    row('long/apps', 40, 'src/compose src/cli/stack manager/stack'),
    row('long/automation', 40, 'manager/autoscale manager/schedule'),
    row('long/running-files', 15, 'src/compose src/daemon/stack-files'),
    row('long/late-join', 15, 'src/node src/daemon'),
    row('long/pushed-images', 60, 'src/machine/push src/daemon/pushed-images manager/pushed-images agent/exec'),
    row('long/dockerd-beside', 30, 'agent/network agent/engine src/daemon'),
    row('long/security', 30, 'agent/engine agent/kernel agent/monitor'),
    row('long/kill-chaos', 75, 'agent/engine agent/build agent/monitor agent/disk'),
    row('long/simulation', 100, 'manager agent/agent.ts agent/worker.ts agent/session.ts'),
    row('long/http-certificates', 100, 'manager/http-ingress src/platform/acme src/api/swarm/http'),
    row('long/build-cache', 40, 'agent/build'),
    row('long/build-platforms', 25, 'agent/build'),
    row('long/build-history', 20, 'agent/build/buildkit'),
  ],
  [
    row('long/without-managers', 60, 'manager/dispatcher agent'),
    row('long/network-services', 30, 'agent/network manager/dispatcher'),
    row('long/network-connections', 40, 'agent/network manager/dispatcher'),
    row('long/ipv6-overlays', 30, 'agent/network manager/allocator'),
    row('long/ipv6-hosts', 15, 'src/node agent/network manager/raft'),
    row('long/http-handover', 150, 'agent/http-ingress agent/monitor agent/exec manager/dispatcher'),
    row('long/http-leftovers', 60, 'agent/http-ingress agent/monitor agent/exec src/daemon'),
    row('long/hand-over', 40, 'agent/network agent/exec manager/orchestrator manager/dispatcher'),
    row('long/damaged-log', 40, 'manager/raft src/platform/log src/platform/storage src/node'),
    row('long/restore-autolocked', 25, 'src/node src/daemon/recovery manager/raft'),
    row('long/dockerfiles', 100, 'agent/build agent/dockerfile'),
    row('long/managed-plugins', 30, 'agent/engine src/http/routes/plugins.ts'),
    row('long/plugin-commands', 25, 'agent/engine/plugin src/cli/commands/plugin src/http/routes/plugins.ts'),
    row('long/root-rotation', 40, 'src/ca src/node manager/root-rotation.ts manager/certificate-service.ts'),
  ],
  [
    row('long/containers-on-any-node', 15, 'agent/task-access.ts manager/task-access src/daemon/task-access src/http'),
    row('long/bursts', 25, 'agent/engine agent/exec agent/worker.ts'),
    row('long/changed-secrets', 25, 'manager/stack src/compose'),
    row('long/cluster-volumes', 50, 'manager/csi agent/csi manager/scheduler src/compose'),
    row('long/cloud-drivers', 10, 'src/machine/drivers test/contracts/machine-drivers'),
    row('long/compose-files', 10, 'src/compose'),
    row('long/compose-projects', 30, 'src/http src/daemon/api agent/engine'),
    row('long/current-clients', 30, 'src/http src/daemon/api agent/build'),
    row('long/live-feed', 70, 'src/http/live src/api/dashboard manager/live manager/orchestrator agent/exec'),
    row('long/network-cycles', 30, 'agent/network manager/allocator manager/stack'),
    row('long/network-doctor', 30, 'agent/network/doctor'),
    row('long/package-deb', 40, 'deploy package.json package-lock.json'),
    row('long/package-npm', 40, 'deploy package.json package-lock.json'),
    row('long/placement', 20, 'manager/scheduler'),
    row('long/same-as-docker', 20, 'src/cli src/http'),
    row('long/sdk-compose', 30, 'src/http src/daemon/api agent/engine agent/build'),
    row('long/sdk-dockerode', 15, 'src/http src/daemon/api agent/engine'),
    row('long/sdk-go', 20, 'src/http src/daemon/api agent/engine agent/build'),
    row('long/stack-failures', 20, 'manager/stack src/cli/stack'),
    row('long/stack-files', 30, 'src/compose'),
    row('long/stack-keys', 20, 'src/compose manager/stack agent/exec'),
    row('long/stacks', 20, 'src/compose manager/stack src/cli/stack'),
    row('long/team-access', 25, 'src/dashboard/gate src/http/access src/daemon/access manager/dashboard-key.ts'),
    row('long/start-order', 30, 'manager/start-order manager/orchestrator agent/exec'),
  ],
  [
    row('machines/machine-commands', 240, 'src/machine src/cli/commands/machine src/client deploy'),
    row('machines/machine-origins', 60, 'src/machine src/cli/commands/machine deploy'),
    row('machines/adopt', 90, 'src/machine deploy'),
    row('long/adopt', 130, 'src/machine/adopt agent/network agent/engine/volume'),
    row('long/dashboard', 120, 'src/dashboard src/api/dashboard src/http/live manager/live'),
    row('long/dashboard-data', 80, 'src/http/terminal src/daemon/load src/daemon/metrics src/compose manager/load'),
    row('long/dashboard-guards', 10, 'src/dashboard'),
  ],
  [
    row('long/volume-moves', 130, 'agent/volumes manager/volumes manager/scheduler agent/engine/volume'),
    row('long/volume-failures', 300, 'agent/volumes manager/volumes manager/orchestrator'),
    row('long/volume-backups', 150, 'agent/volumes manager/volumes src/cli/commands/volume src/daemon/volumes'),
    row('long/full-node', 40, 'agent src/daemon src/platform/storage src/node'),
    row('long/sanitized-monitor', 10, 'agent/monitor'),
    row('long/newer-nft', 20, 'agent/kernel agent/network/bridge'),
    row('long/hung-mounts', 15, 'agent/engine/volume agent/engine/container agent/kernel'),
  ],
  [
    row('long/cluster-volume-faults', 110, 'manager/csi agent/csi agent/engine/plugin'),
    row('long/daemon-service', 70, 'src/daemon src/http/server src/client deploy'),
    row('long/node-end', 75, 'src/daemon src/node agent/agent.ts agent/worker.ts agent/exec'),
    row('long/hostile', 45, 'src/http src/platform src/node agent/engine'),
    row('long/client-address', 40, 'agent/network manager/dispatcher'),
    row('long/reboot', 45, 'agent/engine agent/network agent/exec src/daemon src/node'),
    row('long/disk-full', 35, 'agent/engine agent/build agent/disk src/daemon'),
    row('long/host-firewall', 35, 'agent/network'),
    row('long/old-clients', 20, 'src/http src/daemon/api'),
    row('long/public-registries', 15, 'agent/engine/registry'),
    row('long/registry', 75, 'agent/engine/registry agent/engine/image'),
    row('long/simulation-plants', 90, 'test/simulation manager'),
  ],
  [
    row('long/many-ports', 30, 'agent/kernel agent/network deploy/bin'),
    row('long/volume-history', 220, 'agent/volumes agent/engine/volume manager/volumes manager/scheduler'),
    row('long/volume-orders', 220, 'agent/volumes agent/engine/volume manager/volumes manager/scheduler manager/stack'),
    row(
      'long/volume-guards',
      60,
      'agent/volumes agent/engine/volume manager/volumes manager/scheduler manager/control',
    ),
  ],
  [
    row('long/slow-hosts', 400, 'src/node src/platform/rpc manager/raft manager/dispatcher agent/volumes/transfer'),
    row(
      'long/stream-table',
      200,
      'agent/monitor agent/engine/runtime src/http/server src/daemon/task-access src/client',
    ),
  ],
]

/**
 * Not run by continuous integration: comparisons with a real dockerd, tests that have not passed five times in a row as
 * they are (`npm run test:extended`), a flood that takes 14 minutes, and tests with machines for which no turn has time
 * (`npm run test:hosts`).
 */
export const EXTENDED: readonly string[] = [
  'chaos',
  'differential',
  'differential-cluster',
  'differential-swarm',
  'manager-chaos',
  'manager-disk-full',
  'managers',
  'managers-updates',
  'member-addresses',
  'refused-connections',
]
  .map(name => `test/hosts/long/${name}.test.ts`)
  .concat('test/hosts/machines/local-driver.test.ts', 'test/hosts/machines/shared-storage.test.ts')

/** Rows whose seconds are far from what a run took. */
export function findWrongSeconds(
  ran: readonly { readonly file: string; readonly seconds: number }[],
): readonly string[] {
  return ran.flatMap(({ file, seconds }) => {
    const expected = TURNS.flat().find(row => row.file === file)?.seconds ?? seconds
    const isWrong = Math.abs(seconds - expected) > Math.max(SECONDS_OFF, expected / 2)
    return isWrong ? [`long-tests.ts has ${expected} s for ${file}, which took ${Math.round(seconds)} s`] : []
  })
}
