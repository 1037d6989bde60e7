import type { BuildRequest } from '../../../../src/api/engine/build-request.ts'
import type { HostConfig } from '../../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { badOption } from '../control/option-table.ts'

/** Options of a build as BuildKit's clients send them to the frontend dockerfile.v0: "target", "build-arg:NAME", … */
export type FrontendOptions = Readonly<Record<string, string>>

export { notSupported } from '../control/option-table.ts'

/** Maps the options for RUN's resource limits to HostConfig fields. */
export const LIMITS = {
  memory: 'Memory',
  memswap: 'MemorySwap',
  cpushares: 'CpuShares',
  cpuperiod: 'CpuPeriod',
  cpuquota: 'CpuQuota',
} as const

/** @param options checked by checkFrontendOptions(). @throws `bad-parameter` (invalid-argument) */
export function frontendRequest(
  options: FrontendOptions,
  given: Pick<BuildRequest, 'dockerfileText' | 'registryAuth' | 'secrets'>,
): BuildRequest {
  const { hostname } = options
  // A multi-platform build makes one request per platform. Callers that only read the Dockerfile get the first.
  const [platform = ''] = (options['platform'] ?? '').split(',')
  return {
    dockerfile: options['filename'] ?? '',
    tags: [],
    quiet: false,
    // The option is "" to disable the cache for all stages, or else a list of stage names.
    noCache: options['no-cache'] === '',
    noCacheStages: (options['no-cache'] ?? '').split(',').filter(name => name !== ''),
    cacheFrom: [],
    pull: options['image-resolve-mode'] === 'pull',
    removeContainers: true,
    alwaysRemoveContainers: true,
    buildArgs: { ...(hostname ? { BUILDKIT_SANDBOX_HOSTNAME: hostname } : {}), ...withPrefix(options, 'build-arg:') },
    labels: withPrefix(options, 'label:'),
    target: options['target'] ?? '',
    platform,
    hostConfig: hostConfigOf(options),
    buildId: '',
    ...given,
  }
}

function withPrefix(options: FrontendOptions, prefix: string): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(options).flatMap(([name, value]) =>
      name.startsWith(prefix) ? [[name.slice(prefix.length), value]] : [],
    ),
  )
}

function hostConfigOf(options: FrontendOptions): Partial<HostConfig> {
  const list = (name: string): readonly string[] => (options[name] ?? '').split(',').filter(text => text !== '')
  const network = options['force-network-mode'] ?? ''
  const hosts = list('add-hosts').map(text => text.replace('=', ':'))
  const ulimits = list('ulimit').map(readUlimit)
  const shmBytes = Number(options['shm-size'] ?? 0)
  return {
    ...(network === 'host' || network === 'none' ? { NetworkMode: network } : {}),
    ...(hosts.length === 0 ? {} : { ExtraHosts: hosts }),
    ...(ulimits.length === 0 ? {} : { Ulimits: ulimits }),
    ...(shmBytes > 0 ? { ShmSize: shmBytes } : {}),
    ...(options['cgroup-parent'] ? { CgroupParent: options['cgroup-parent'] } : {}),
    ...(options['cpusetcpus'] ? { CpusetCpus: options['cpusetcpus'] } : {}),
    ...(options['cpusetmems'] ? { CpusetMems: options['cpusetmems'] } : {}),
    ...limitsOf(options),
  }
}

function limitsOf(options: FrontendOptions): Partial<HostConfig> {
  const given = Object.entries(LIMITS).flatMap(([name, field]) => {
    const text = options[name] ?? ''
    if (text === '') return []
    const isUnlimited = name === 'memswap' && text === '-1'
    if (!(Number(text) > 0) && !isUnlimited) throw badOption(name, text, 'a number above 0')
    return [[field, Number(text)] as const]
  })
  return Object.fromEntries(given)
}

function readUlimit(text: string): { readonly Name: string; readonly Soft: number; readonly Hard: number } {
  const [, name = '', soft = '', hard = soft] = /^(\w+)=(-?\d+)(?::(-?\d+))?$/.exec(text) ?? []
  if (name === '') throw new ShoalError('invalid-argument', 'bad-parameter', `invalid ulimit ${JSON.stringify(text)}`)
  return { Name: name, Soft: Number(soft), Hard: Number(hard) }
}
