/** Every test that `npm test` leaves out, with what it covers. A landing chooses from these (choose-long-tests.ts). */
export interface LongTest {
  /** From the repository's root. */
  readonly file: string
  /** On two quiet cores. A run prints what is far off. */
  readonly seconds: number
  /** Prefixes of the paths whose faults the test may notice, its main subject first. */
  readonly covers: readonly string[]
}

const row = (name: string, seconds: number, covers: string): LongTest => ({
  file: `test/hosts/${name}.test.ts`,
  seconds,
  covers: covers.split(' '),
})

/** Seconds that are off by more than this are reported. */
const SECONDS_OFF = 30

export const LONG_TESTS: readonly LongTest[] = [
  row('long/adopt', 130, 'src/machine/adopt agent/network agent/engine/volume'),
  row('long/apps', 40, 'src/compose src/cli/stack manager/stack'),
  row('long/attachable', 40, 'manager/network-attacher.ts agent/network manager/allocator agent/engine/container'),
  row('long/automation', 40, 'manager/autoscale manager/schedule'),
  row('long/backup-repositories', 200, 'src/api/swarm/volume agent/volumes/backup'),
  row('long/build-cache', 40, 'agent/build'),
  row('long/build-contexts', 35, 'agent/build/contexts agent/build src/api/buildkit'),
  row('long/build-history', 20, 'agent/build/buildkit src/api/buildkit'),
  row('long/build-platforms', 25, 'agent/build'),
  row('long/build-session', 30, 'agent/build/buildkit agent/build src/api/buildkit'),
  row('long/bursts', 25, 'agent/engine agent/exec agent/worker.ts'),
  row('long/c-fuzz', 40, 'agent/trees agent/monitor'),
  row('long/changed-secrets', 25, 'manager/stack src/compose'),
  row(
    'long/chaos',
    200,
    'agent/exec manager/orchestrator manager/dispatcher agent/worker.ts agent/session.ts src/node',
  ),
  row('long/client-address', 30, 'agent/network manager/dispatcher'),
  row('long/client-habits', 12, 'src/http/routes src/daemon/api agent/network/dns src/cli/commands/swarm'),
  row('long/cloud-drivers', 10, 'src/machine/drivers test/contracts/machine-drivers'),
  row('long/cluster-volume-faults', 75, 'manager/csi agent/csi agent/engine/plugin'),
  row('long/cluster-volumes', 50, 'manager/csi agent/csi manager/scheduler src/compose src/api/csi'),
  row('long/compose-files', 10, 'src/compose'),
  row('long/compose-projects', 30, 'src/http src/daemon/api agent/engine'),
  row('long/containers-on-any-node', 15, 'agent/task-access.ts manager/task-access src/daemon/task-access src/http'),
  row(
    'long/crash-containers',
    40,
    'agent/engine/container agent/engine agent/disk agent/network src/system test/support/crash-',
  ),
  row('long/current-clients', 30, 'src/http src/daemon/api agent/build'),
  row('long/daemon-service', 35, 'src/daemon src/http/server src/client deploy src/system/run-program.ts'),
  row('long/damaged-log', 40, 'src/platform/storage manager/raft src/platform/log src/node'),
  row('long/damaged-records', 35, 'agent/disk agent/engine agent/network src/system test/support/crash-'),
  row('long/dashboard', 120, 'src/dashboard src/api/dashboard src/http/live manager/live'),
  row('long/dashboard-data', 80, 'src/http/terminal src/daemon/load src/daemon/metrics src/compose manager/load'),
  row('long/dashboard-guards', 10, 'src/dashboard'),
  row('long/differential-builds', 60, 'agent/build agent/dockerfile src/http/routes/build.ts'),
  row(
    'long/differential-cluster',
    120,
    'manager/control src/http/convert src/daemon/api manager/allocator manager/stack',
  ),
  row('long/differential-containers', 70, 'agent/engine/container src/http src/daemon/api src/api/engine src/base'),
  row('long/differential-create', 60, 'agent/engine/container/create agent/engine/runtime src/http/json src/base'),
  row(
    'long/differential-exec',
    90,
    'agent/engine/container agent/engine/log agent/engine/files agent/monitor src/http',
  ),
  row('long/differential-images', 45, 'agent/engine/image agent/engine/registry agent/engine/snapshot src/http/routes'),
  row('long/differential-networks', 70, 'agent/network src/http/routes'),
  row(
    'long/differential-services',
    120,
    'manager/orchestrator manager/scheduler manager/control agent/exec src/http/convert',
  ),
  row('long/differential-swarm', 120, 'src/http/convert src/http/routes src/api/swarm manager/control'),
  row('long/differential-traefik', 45, 'agent/http-ingress src/api/swarm/http src/base/go-regexp'),
  row('long/differential-volumes', 45, 'agent/engine/volume agent/engine/local-engine.ts src/http src/daemon/api'),
  row('long/disk-full', 35, 'agent/engine agent/build agent/disk src/daemon src/system/replace-file.ts'),
  row('long/dockerd-beside', 30, 'agent/network agent/engine src/daemon'),
  row('long/dockerfiles', 100, 'agent/build agent/dockerfile src/api/buildkit'),
  row('long/failed-joins', 60, 'src/node manager/raft manager/dispatcher'),
  row('long/full-node', 40, 'agent src/daemon src/platform/storage src/node'),
  row('long/fuzz', 80, 'src/http src/base src/daemon/api agent/engine'),
  row('long/hand-over', 40, 'agent/network agent/exec manager/orchestrator manager/dispatcher'),
  row('long/host-firewall', 35, 'agent/network'),
  row('long/host-network', 40, 'agent/network/dns agent/network agent/kernel'),
  row('long/hostile', 50, 'src/http src/platform src/node agent/engine'),
  row('long/http-access-log', 20, 'agent/http-ingress agent/monitor'),
  row('long/http-any-labels', 45, 'agent/http-ingress src/api/swarm/http manager/control/check-http-routes.ts'),
  row('long/http-authority', 20, 'manager/http-ingress src/platform/acme'),
  row('long/http-certificates', 100, 'manager/http-ingress src/platform/acme src/api/swarm/http'),
  row('long/http-check', 40, 'src/daemon/http-ingress src/cli/commands/ingress agent/http-ingress agent/monitor'),
  row(
    'long/http-handover',
    150,
    'agent/http-ingress agent/monitor agent/exec manager/dispatcher src/api/swarm/http manager/http-ingress',
  ),
  row('long/http-leftovers', 60, 'agent/http-ingress agent/monitor agent/exec src/daemon'),
  row('long/http-probes', 10, 'src/daemon/http-ingress agent/http-ingress'),
  row('long/http-routes', 65, 'agent/http-ingress src/api/swarm/http/settle-routes.ts manager/dispatcher'),
  row('long/http-wildcards', 80, 'manager/http-ingress src/platform/acme agent/network/dns'),
  row('long/hung-mounts', 15, 'agent/engine/volume agent/engine/container agent/kernel'),
  row('long/ipv6-hosts', 15, 'src/node agent/network manager/raft'),
  row('long/ipv6-overlays', 30, 'agent/network manager/allocator'),
  row(
    'long/kill-chaos',
    75,
    'agent/engine agent/build agent/monitor agent/trees agent/disk src/system/replace-file.ts',
  ),
  row('long/large-requests', 15, 'src/http/json src/http/server'),
  row('long/late-join', 15, 'src/node src/daemon'),
  row('long/live-feed', 70, 'src/http/live src/api/dashboard manager/live manager/orchestrator agent/exec'),
  row('long/local-users', 15, 'src/daemon/umask.ts agent/disk agent/exec agent/engine'),
  row('long/managed-plugins', 30, 'agent/engine src/http/routes/plugins.ts'),
  row('long/manager-chaos', 150, 'manager/raft manager/store src/platform/storage src/platform/rpc manager/leader'),
  row('long/manager-disk-full', 60, 'src/daemon/manager manager/raft src/platform/storage'),
  row(
    'long/managers',
    120,
    'manager/role-manager.ts manager/raft manager/leader src/node src/daemon/manager manager/store',
  ),
  row('long/managers-updates', 120, 'manager/loop.ts manager/orchestrator manager/raft manager/leader'),
  row('long/many-ports', 20, 'agent/kernel agent/network deploy/bin'),
  row('long/member-addresses', 90, 'src/node manager/raft agent/manager-list.ts'),
  row('long/network-connections', 40, 'agent/network manager/dispatcher'),
  row('long/network-cycles', 30, 'agent/network manager/allocator manager/stack'),
  row('long/network-doctor', 30, 'agent/network/doctor'),
  row('long/network-services', 30, 'agent/network manager/dispatcher'),
  row('long/newer-nft', 15, 'agent/kernel agent/network/bridge src/system/run-program.ts'),
  row('long/newest-clients', 25, 'src/http src/daemon/api agent/build src/api/engine'),
  row('long/node-end', 75, 'src/daemon src/node agent/agent.ts agent/worker.ts agent/exec'),
  row('long/old-clients', 20, 'src/http src/daemon/api'),
  row('long/package-deb', 45, 'deploy src/machine/scripts package.json package-lock.json'),
  row('long/package-npm', 40, 'deploy package.json package-lock.json'),
  row('long/placement', 20, 'manager/scheduler'),
  row('long/plugin-commands', 25, 'agent/engine/plugin src/cli/commands/plugin src/http/routes/plugins.ts'),
  row('long/public-registries', 15, 'agent/engine/registry'),
  row('long/pushed-images', 60, 'src/machine/push src/daemon/pushed-images manager/pushed-images agent/exec'),
  row('long/reboot', 45, 'agent/engine agent/network agent/exec src/daemon src/node'),
  row(
    'long/refused-connections',
    900,
    'src/daemon/listen.ts src/platform/certificates src/platform/rpc src/dashboard/gate',
  ),
  row('long/registry', 75, 'agent/engine/registry agent/engine/image src/system/sha256.ts'),
  row('long/restore-autolocked', 25, 'src/node src/daemon/recovery manager/raft'),
  row('long/root-rotation', 40, 'src/ca src/node manager/root-rotation.ts manager/certificate-service.ts'),
  row('long/running-files', 15, 'src/compose src/daemon/stack-files'),
  row('long/same-as-docker', 20, 'src/cli src/http src/system/tar.ts src/base'),
  row('long/sanitized-monitor', 70, 'agent/monitor agent/trees'),
  row('long/sdk-compose', 30, 'src/http src/daemon/api agent/engine agent/build'),
  row('long/sdk-dockerode', 15, 'src/http src/daemon/api agent/engine src/client'),
  row('long/sdk-go', 20, 'src/http src/daemon/api agent/engine agent/build'),
  row('long/security', 30, 'agent/engine agent/kernel agent/monitor agent/trees'),
  row(
    'long/simulation',
    100,
    'manager agent/agent.ts agent/worker.ts agent/session.ts agent/reporter.ts agent/task-manager.ts',
  ),
  row('long/simulation-plants', 75, 'test/simulation manager'),
  row('long/slow-hosts', 400, 'src/node src/platform/rpc manager/raft manager/dispatcher agent/volumes/transfer'),
  row('long/stack-failures', 20, 'manager/stack src/cli/stack'),
  row('long/stack-files', 30, 'src/compose src/base'),
  row('long/stack-keys', 20, 'src/compose manager/stack agent/exec'),
  row('long/stacks', 20, 'src/compose manager/stack src/cli/stack'),
  row('long/start-order', 30, 'manager/start-order manager/orchestrator agent/exec'),
  row('long/stream-table', 200, 'agent/monitor agent/engine/runtime src/http/server src/daemon/task-access src/client'),
  row(
    'long/streams',
    35,
    'agent/engine/log agent/monitor agent/engine/files src/http/server src/cli/terminal src/cli/container',
  ),
  row(
    'long/team-access',
    25,
    'src/dashboard/gate src/http/access src/daemon/access manager/dashboard-key.ts src/http/routes/audit.ts',
  ),
  row('long/tutorial', 130, 'docs/guide/tutorial.md src/cli/stack src/cli/commands/volume src/machine/push'),
  row(
    'long/volume-backups',
    150,
    'agent/volumes/backup agent/volumes manager/volumes src/cli/commands/volume src/daemon/volumes',
  ),
  row('long/volume-failures', 260, 'agent/volumes manager/volumes manager/orchestrator'),
  row('long/volume-guards', 60, 'manager/volumes agent/volumes agent/engine/volume manager/scheduler manager/control'),
  row('long/volume-history', 170, 'agent/volumes agent/engine/volume manager/volumes manager/scheduler'),
  row(
    'long/volume-moves',
    100,
    'agent/volumes/transfer agent/volumes manager/volumes manager/scheduler agent/engine/volume',
  ),
  row('long/volume-orders', 170, 'agent/volumes agent/engine/volume manager/volumes manager/scheduler manager/stack'),
  row('long/without-managers', 60, 'manager/dispatcher agent'),
  row('machines/adopt', 90, 'src/machine deploy'),
  row('machines/cluster', 600, 'src/node src/daemon manager/raft agent/network deploy'),
  row('machines/crowded', 500, 'agent/network agent/engine agent/kernel src/daemon deploy'),
  row('machines/local-driver', 300, 'src/machine/drivers'),
  row('machines/machine-commands', 240, 'src/machine src/cli/commands/machine src/client deploy'),
  row('machines/machine-origins', 60, 'src/machine src/cli/commands/machine deploy'),
  row('machines/shared-storage', 300, 'agent/engine/volume'),
  row('upgrade/build-cache', 20, 'agent/build/solver agent/build agent/engine/image agent/engine/snapshot'),
  row(
    'upgrade/cluster-data',
    60,
    'manager/store proto src/api/codec manager/volumes manager/http-ingress agent/volumes agent/http-ingress',
  ),
  row(
    'upgrade/either-leader',
    60,
    'src/api/swarm/capability.ts proto manager/feature manager/store manager/volumes manager/pushed-images src/daemon',
  ),
  row('upgrade/http-ingress', 65, 'agent/http-ingress agent/monitor/listen.c src/api/swarm/http manager/dispatcher'),
  row('upgrade/ingress-log', 40, 'src/daemon/http-ingress agent/http-ingress agent/monitor'),
  row(
    'upgrade/mixed-cluster',
    120,
    'proto src/api manager/store manager/raft manager/dispatcher src/node src/platform src/ca',
  ),
  row(
    'upgrade/one-host',
    60,
    'src/daemon/data-format.ts proto src/api/codec agent src/daemon src/system manager/store manager/stack',
  ),
  row('upgrade/pushed-images', 30, 'manager/pushed-images src/daemon/pushed-images'),
  row(
    'upgrade/rolling',
    90,
    'src/node/manager-process.ts manager/raft manager/store src/platform/storage proto src/api/codec src/node',
  ),
  row('upgrade/volume-history', 185, 'test/hosts/long/volume-history'),
  row('upgrade/volumes', 40, 'agent/volumes agent/engine/volume manager/volumes'),
]

export const longTestOf = (file: string): LongTest | undefined => LONG_TESTS.find(test => test.file === file)

/** Rows whose seconds are far from what a run took. */
export function findWrongSeconds(
  ran: readonly { readonly file: string; readonly seconds: number }[],
): readonly string[] {
  return ran.flatMap(({ file, seconds }) => {
    const expected = longTestOf(file)?.seconds ?? seconds
    const isWrong = Math.abs(seconds - expected) > Math.max(SECONDS_OFF, expected / 2)
    return isWrong ? [`long-tests.ts has ${expected} s for ${file}, which took ${Math.round(seconds)} s`] : []
  })
}
