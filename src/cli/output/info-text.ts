import type { ClusterInfo, RegistryServiceConfig, SwarmInfo, SystemInfo } from '../../api/engine/engine-json.ts'
import { humanDuration } from '../../base/duration.ts'
import { binarySize } from '../../base/human-size.ts'
import { fact, factSection, indented } from './facts.ts'

const NS_PER_MS = 1e6

/** The output of `info`, with Docker's labels. */
export function infoText(info: SystemInfo): string {
  return indented([
    ...fact('Containers', info.Containers),
    ...indented([
      ...fact('Running', info.ContainersRunning),
      ...fact('Paused', info.ContainersPaused),
      ...fact('Stopped', info.ContainersStopped),
    ]),
    ...fact('Images', info.Images),
    ...fact('Server Version', info.ServerVersion),
    ...driverFacts(info),
    ...swarmFacts(info.Swarm ?? {}),
    ...fact('Runtimes', Object.keys(info.Runtimes ?? {}).join(' ')),
    ...fact('Default Runtime', info.DefaultRuntime),
    ...fact('Init Binary', info.InitBinary),
    ...fact('containerd version', info.ContainerdCommit?.ID),
    ...fact('runc version', info.RuncCommit?.ID),
    ...fact('init version', info.InitCommit?.ID),
    ...factSection('Security Options', (info.SecurityOptions ?? []).flatMap(securityFacts)),
    ...hostFacts(info),
    ...factSection('Labels', info.Labels ?? []),
    ...fact('Experimental', info.ExperimentalBuild),
    ...registryFacts(info.RegistryConfig ?? {}),
    ...fact('Live Restore Enabled', info.LiveRestoreEnabled),
    ...factSection(
      'Default Address Pools',
      (info.DefaultAddressPools ?? []).map(({ Base = '', Size = 0 }) => ` Base: ${Base}, Size: ${Size}`),
    ),
  ]).join('\n')
}

function driverFacts({ Plugins: plugins, ...info }: SystemInfo): readonly string[] {
  const devices = (info.DiscoveredDevices ?? []).map(({ Source = '', ID = '' }) => `${Source}: ${ID}`)
  return [
    ...fact('Storage Driver', info.Driver),
    ...indented((info.DriverStatus ?? []).map(([name = '', value = '']) => `${name}: ${value}`)),
    ...fact('Logging Driver', info.LoggingDriver),
    ...fact('Cgroup Driver', info.CgroupDriver),
    ...fact('Cgroup Version', info.CgroupVersion),
    ...factSection('Plugins', [
      ...fact('Volume', plugins?.Volume?.join(' ')),
      ...fact('Network', plugins?.Network?.join(' ')),
      ...fact('Authorization', plugins?.Authorization?.join(' ')),
      ...fact('Log', plugins?.Log?.join(' ')),
    ]),
    ...factSection('CDI spec directories', info.CDISpecDirs ?? []),
    ...factSection('Discovered Devices', devices),
  ]
}

function hostFacts(info: SystemInfo): readonly string[] {
  return [
    ...fact('Kernel Version', info.KernelVersion),
    ...fact('Operating System', info.OperatingSystem),
    ...fact('OSType', info.OSType),
    ...fact('Architecture', info.Architecture),
    ...fact('CPUs', info.NCPU),
    ...fact('Total Memory', binarySize(info.MemTotal ?? 0, 4)),
    ...fact('Name', info.Name),
    ...fact('ID', info.ID),
    ...fact('Docker Root Dir', info.DockerRootDir),
    ...fact('Debug Mode', info.Debug),
    ...(info.Debug === true
      ? indented([
          ...fact('File Descriptors', info.NFd),
          ...fact('System Time', info.SystemTime),
          ...fact('EventsListeners', info.NEventsListener),
        ])
      : []),
    ...fact('HTTP Proxy', info.HttpProxy),
    ...fact('HTTPS Proxy', info.HttpsProxy),
    ...fact('No Proxy', info.NoProxy),
  ]
}

/** `name=seccomp,profile=builtin` */
function securityFacts(option: string): readonly string[] {
  const fields = new Map(option.split(',').map(field => [field.split('=')[0], field.slice(field.indexOf('=') + 1)]))
  return [fields.get('name') ?? option, ...indented(fact('Profile', fields.get('profile')))]
}

function registryFacts(config: RegistryServiceConfig): readonly string[] {
  const insecure = Object.values(config.IndexConfigs ?? {}).filter(({ Secure }) => Secure === false)
  return [
    ...factSection('Insecure Registries', [
      ...insecure.map(({ Name = '' }) => Name),
      ...(config.InsecureRegistryCIDRs ?? []),
    ]),
    ...factSection('Registry Mirrors', config.Mirrors ?? []),
  ]
}

/** The "Swarm" section of `info`: the host's membership, and on a manager the swarm's settings. */
function swarmFacts(swarm: SwarmInfo): readonly string[] {
  const { LocalNodeState: state, Cluster: cluster } = swarm
  const first = `Swarm: ${state ?? 'inactive'}`
  if (state === undefined || state === null || state === 'inactive' || state === 'locked') return [first]
  const hasClusterInfo = swarm.ControlAvailable === true && (swarm.Error ?? '') === '' && state !== 'error'
  const managers = (swarm.RemoteManagers ?? []).map(({ Addr = '' }) => Addr).sort()
  return [
    first,
    ...indented([
      ...fact('NodeID', swarm.NodeID),
      ...fact('Error', swarm.Error),
      ...fact('Is Manager', swarm.ControlAvailable),
      ...(cluster && hasClusterInfo
        ? [
            ...fact('ClusterID', cluster.ID),
            ...fact('Managers', swarm.Managers),
            ...fact('Nodes', swarm.Nodes),
            ...clusterFacts(cluster),
          ]
        : []),
      ...fact('Node Address', swarm.NodeAddr),
      ...factSection('Manager Addresses', managers),
    ]),
  ]
}

function clusterFacts({ Spec, ...cluster }: ClusterInfo): readonly string[] {
  const { Raft, CAConfig: authority } = Spec ?? {}
  const certificate = (authority?.SigningCACert ?? '').trim()
  return [
    ...fact('Default Address Pool', (cluster.DefaultAddrPool ?? []).join('  ')),
    ...fact('SubnetSize', cluster.SubnetSize),
    ...fact('Data Path Port', cluster.DataPathPort || undefined),
    ...factSection(
      'Orchestration',
      fact('Task History Retention Limit', Spec?.Orchestration?.TaskHistoryRetentionLimit),
    ),
    ...factSection('Raft', [
      ...fact('Snapshot Interval', Raft?.SnapshotInterval),
      ...fact('Number of Old Snapshots to Retain', Raft?.KeepOldSnapshots),
      ...fact('Heartbeat Tick', Raft?.HeartbeatTick),
      ...fact('Election Tick', Raft?.ElectionTick),
    ]),
    ...factSection('Dispatcher', fact('Heartbeat Period', spanOf(Spec?.Dispatcher?.HeartbeatPeriod))),
    ...factSection('CA Configuration', [
      ...fact('Expiry Duration', spanOf(authority?.NodeCertExpiry)),
      ...fact('Force Rotate', authority?.ForceRotate),
      ...(certificate === '' ? [] : [`Signing CA Certificate: \n${certificate}\n`]),
      ...factSection(
        'External CAs',
        (authority?.ExternalCAs ?? []).map(({ Protocol, URL = '' }) => `  ${Protocol ?? ''}: ${URL}`),
      ),
    ]),
    ...fact('Autolock Managers', Spec?.EncryptionConfig?.AutoLockManagers),
    ...fact('Root Rotation In Progress', cluster.RootRotationInProgress),
  ]
}

function spanOf(nanoseconds: number | undefined): string {
  return humanDuration((nanoseconds ?? 0) / NS_PER_MS)
}
