import type { ClusterVolumeSpec, Topology } from '../../../api/engine/engine-json.ts'
import { poll } from '../../../base/async/poll.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { pairs } from '../../command/flag-lists.ts'
import { size, text, type Flag, type FlagValues } from '../../command/flag.ts'

const CREATION_WAIT_MS = 10_000
const CREATION_POLL_MS = 200

type AccessMode = NonNullable<ClusterVolumeSpec['AccessMode']>

/** Any of these flags makes `volume create` create a cluster volume. */
const CLUSTER_FLAGS = {
  availability: text('Availability of a cluster volume: active, pause or drain (default active)'),
  group: text('Group of a cluster volume, for mounts with src=group:NAME'),
  'limit-bytes': size('Maximum size of a cluster volume'),
  'required-bytes': size('Minimum size of a cluster volume'),
  scope: text('Nodes that may use a cluster volume at once: single or multi (default single)'),
  secret: pairs('Secret for the plugin of a cluster volume: KEY=SECRET'),
  sharing: text('Tasks that may share a cluster volume: none, readonly, onewriter or all (default none)'),
  'topology-preferred': topologies('Preferred topology of a cluster volume, such as zone=a'),
  'topology-required': topologies('Topology from which a cluster volume must be accessible, such as region=eu,zone=a'),
  type: text('Access type of a cluster volume: mount'),
}

/** Builds a cluster volume's spec from the flags. The daemon validates values such as the scope. */
function clusterSpecOf(flags: FlagValues<typeof CLUSTER_FLAGS>): ClusterVolumeSpec {
  const { type = 'mount' } = flags
  return {
    Group: flags.group,
    AccessMode: {
      Scope: (flags.scope ?? 'single') as AccessMode['Scope'],
      Sharing: (flags.sharing ?? 'none') as AccessMode['Sharing'],
      ...(type === 'mount' && { MountVolume: {} }),
      ...(type === 'block' && { BlockVolume: {} }),
    },
    AccessibilityRequirements: { Requisite: flags['topology-required'], Preferred: flags['topology-preferred'] },
    CapacityRange: { RequiredBytes: flags['required-bytes'] ?? 0, LimitBytes: flags['limit-bytes'] ?? 0 },
    Secrets: Object.entries(flags.secret).map(([Key, Secret]) => ({ Key, Secret })),
    Availability: (flags.availability ?? 'active') as ClusterVolumeSpec['Availability'],
  }
}

/** Waits a few seconds for the plugin, and warns if it has not created the volume. */
async function awaitCreation(context: CliContext, id: string): Promise<void> {
  const { clock, signal } = context
  const check = async (): Promise<true | string | undefined> => {
    const { ClusterVolume, Status } = await context.api().get(`/volumes/${encodeURIComponent(id)}`)
    if (ClusterVolume?.Info?.VolumeID !== undefined) return true
    return typeof Status?.['Error'] === 'string' ? Status['Error'] : undefined
  }
  const outcome = await poll(check, { clock, signal, intervalMs: CREATION_POLL_MS, timeoutMs: CREATION_WAIT_MS })
  if (outcome !== true)
    printError(context, `WARNING: the volume is not created yet: ${outcome ?? 'its plugin has not answered'}`)
}

function topologies(help: string): Flag<readonly Topology[]> {
  const read = (given: string, before: readonly Topology[]): readonly Topology[] | undefined => {
    const segments = given.split(',').map(segment => /^([^=]+)=(.+)$/.exec(segment))
    if (segments.includes(null)) return undefined
    return [...before, { Segments: Object.fromEntries(segments.map(match => [match?.[1] ?? '', match?.[2] ?? ''])) }]
  }
  return { value: 'list', help, initial: [], read, rule: 'KEY=VALUE, several separated by commas' }
}

export const VOLUME_CREATE = command({
  usage: '[OPTIONS] [VOLUME]',
  examples: [
    'shoal volume create uploads',
    'shoal volume create -o type=nfs -o o=addr=192.0.2.14 -o device=:/exports/media media',
  ],
  words: [0, 1],
  flags: {
    driver: text('Volume driver: local or a plugin (default local)', { short: 'd' }),
    label: pairs('Label: KEY=VALUE', { value: 'list' }),
    name: text('Alias of the VOLUME argument', { isHidden: true }),
    opt: pairs('Driver option, such as type=nfs', { short: 'o' }),
    ...CLUSTER_FLAGS,
  },
  run: async (context, { words: [name], flags, given }) => {
    const isClusterVolume = Object.keys(CLUSTER_FLAGS).some(flag => given.has(flag))
    const { Name = '', ClusterVolume } = await context.api().post('/volumes/create', {
      Name: name ?? flags.name ?? '',
      Driver: flags.driver ?? 'local',
      DriverOpts: flags.opt,
      Labels: flags.label,
      ...(isClusterVolume && { ClusterVolumeSpec: clusterSpecOf(flags) }),
    })
    print(context, Name)
    if (ClusterVolume?.ID !== undefined) await awaitCreation(context, ClusterVolume.ID)
  },
})

export const VOLUME_UPDATE = command({
  usage: '[OPTIONS] VOLUME',
  examples: ['shoal volume update --availability drain media'],
  words: [1, 1],
  flags: { availability: text('Availability of the cluster volume: active, pause or drain') },
  run: async (context, { words: [name = ''], flags }) => {
    const { Name = name, ClusterVolume } = await context.api().get(`/volumes/${encodeURIComponent(name)}`)
    if (ClusterVolume?.ID === undefined)
      throw new ShoalError(
        'not-implemented',
        'no-cluster-volume',
        `volume ${Name} belongs to its host: only volumes that a CSI plugin made for the cluster can be updated`,
      )
    await context.api().json('PUT', `/volumes/${encodeURIComponent(ClusterVolume.ID)}`, {
      query: { version: ClusterVolume.Version?.Index ?? 0 },
      body: { Spec: { ...ClusterVolume.Spec, Availability: flags.availability ?? ClusterVolume.Spec?.Availability } },
    })
    print(context, Name)
  },
})
