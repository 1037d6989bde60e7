import type { Query } from '../../../client/api-client.ts'
import { ulimitOf } from '../../container/ulimit.ts'
import { objectOf, splitFields, splitPair } from '../../container/values.ts'
import { LIMIT_OPTIONS, type BuildFlags } from '../build-flags.ts'

/** The parameters of POST /build. */
export function buildQuery(flags: BuildFlags, environment: Readonly<Record<string, string | undefined>>): Query {
  const json = (value: object): string | undefined =>
    Object.keys(value).length === 0 ? undefined : JSON.stringify(value)
  return {
    t: flags.tag,
    target: flags.target,
    nocache: flags['no-cache'] || undefined,
    pull: flags.pull || undefined,
    rm: flags.rm && !flags['no-rm'],
    forcerm: flags['force-rm'] || undefined,
    q: isQuiet(flags) || undefined,
    squash: flags.squash || undefined,
    networkmode: flags.network,
    platform: flags.platform[0],
    buildargs: json(buildArguments(flags['build-arg'], environment)),
    labels: json(objectOf(flags.label)),
    cachefrom: json(flags['cache-from'].flatMap(text => splitFields('cache-from', text))),
    extrahosts: flags['add-host'],
    ...Object.fromEntries(LIMIT_OPTIONS.map(([flag, name]) => [name, flags[flag]])),
    shmsize: flags['shm-size'],
    cgroupparent: flags['cgroup-parent'],
    securityopt: flags['security-opt'],
    ulimits: json(flags.ulimit.map(ulimitOf)),
  }
}

/** `NAME` without a value takes it from the environment, else from the Dockerfile. */
function buildArguments(
  texts: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): Readonly<Record<string, string | null>> {
  return Object.fromEntries(texts.map(splitPair).map(([name, value]) => [name, value ?? environment[name] ?? null]))
}

export function isQuiet({ quiet, progress }: BuildFlags): boolean {
  return quiet || progress === 'quiet' || progress === 'none'
}
