import type { BuildRequest } from '../../../../src/api/engine/build-request.ts'
import type { HostConfig } from '../../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../../src/base/errors.ts'

/** Options of a build as BuildKit's clients send them to the frontend dockerfile.v0: "target", "build-arg:NAME", … */
export type FrontendOptions = Readonly<Record<string, string>>

/** Options that are refused unless they are empty, and the client's flags that send them. */
const REFUSED: readonly (readonly [name: RegExp, what: string])[] = [[/^attest:sbom$/, '--sbom']]

/** @throws `not-supported` (not-implemented), naming the client's flag; `bad-parameter` (invalid-argument) */
export function frontendRequest(
  options: FrontendOptions,
  given: Pick<BuildRequest, 'dockerfileText' | 'registryAuth' | 'secrets'>,
): BuildRequest {
  for (const [pattern, what] of REFUSED)
    if (Object.entries(options).some(([name, value]) => pattern.test(name) && value !== '')) throw notSupported(what)
  // Of several, each has a request of its own; what only reads the Dockerfile takes the first.
  const [platform = ''] = (options['platform'] ?? '').split(',')
  return {
    dockerfile: options['filename'] ?? '',
    tags: [],
    quiet: false,
    // "" for all stages, or names of some.
    noCache: options['no-cache'] === '',
    noCacheStages: (options['no-cache'] ?? '').split(',').filter(name => name !== ''),
    cacheFrom: [],
    pull: options['image-resolve-mode'] === 'pull',
    removeContainers: true,
    alwaysRemoveContainers: true,
    buildArgs: withPrefix(options, 'build-arg:'),
    labels: withPrefix(options, 'label:'),
    target: options['target'] ?? '',
    platform,
    hostConfig: hostConfigOf(options),
    buildId: '',
    ...given,
  }
}

export function notSupported(what: string): ShoalError {
  return new ShoalError('not-implemented', 'not-supported', `${what} is not supported by shoal`)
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
  }
}

function readUlimit(text: string): { readonly Name: string; readonly Soft: number; readonly Hard: number } {
  const [, name = '', soft = '', hard = soft] = /^(\w+)=(-?\d+)(?::(-?\d+))?$/.exec(text) ?? []
  if (name === '') throw new ShoalError('invalid-argument', 'bad-parameter', `invalid ulimit ${JSON.stringify(text)}`)
  return { Name: name, Soft: Number(soft), Hard: Number(hard) }
}
