import { rm } from 'node:fs/promises'
import { ShoalError } from '../../base/errors.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { badValue } from '../container/values.ts'
import { LIMIT_OPTIONS, type BuildFlags } from './build-flags.ts'
import { buildWithSolver } from './build-with-solver.ts'
import { connectBuilder, type Builder } from './connect-builder.ts'
import { isFalse } from './request/attributes.ts'
import { platformsOf } from './request/frontend-options.ts'
import { refuseRego, SOURCE_POLICY_VARIABLE } from './request/policies.ts'
import { hasCapability } from './solve.ts'

const LIMITS_CAPABILITY = 'exec.meta.linux.resources'

/**
 * Builds an image on the daemon and prints its progress: by BuildKit's API, and by the classic one where the user, the
 * daemon or a flag needs that.
 * @param path a folder, a URL, or "-" for `stdin`
 * @returns false, with the exit status set, when the build failed
 */
export async function buildImage(
  context: CliContext,
  path: string,
  flags: BuildFlags,
  stdin: AsyncIterable<Uint8Array> = context.stdin,
): Promise<boolean> {
  if (![undefined, '', 'default'].includes(flags.builder))
    throw badValue('builder', flags.builder ?? '', 'the daemon builds; choose another one with shoal --context or -H')
  refuseRego(path, flags)
  // A failed build must not leave the id of an earlier one.
  if (flags.iidfile !== undefined && !flags.iidfile.startsWith('/dev/')) await rm(flags.iidfile, { force: true })
  const [buildKitFlag] = buildKitOnlyFlags(flags, context)
  const buildWithClassicApi = async (reason: string): Promise<boolean> => {
    if (buildKitFlag !== undefined)
      throw new ShoalError('not-implemented', 'not-supported', `${buildKitFlag} needs BuildKit's API, but ${reason}`)
    return (await import('./classic/build-classic.ts')).buildClassic(context, path, flags, stdin)
  }
  if (isFalse(context.environment['DOCKER_BUILDKIT']))
    return buildWithClassicApi('DOCKER_BUILDKIT selects the classic one')
  const connected = await connectBuilder(context)
  if (typeof connected === 'string') return buildWithClassicApi(`the daemon does not serve it (${connected})`)
  using builder = connected
  const classicFlag = await classicOnlyFlag(context, builder, flags)
  if (classicFlag !== undefined) return await buildWithClassicApi(`${classicFlag} needs the classic one`)
  if (!flags.rm || flags['no-rm']) {
    if (buildKitFlag === undefined) return await buildWithClassicApi('')
    printError(context, `WARNING: --rm=false has no effect together with ${buildKitFlag}`)
  }
  return await buildWithSolver(context, builder, { path, flags, stdin })
}

/** The given flags that the classic API has no field for. */
function buildKitOnlyFlags(flags: BuildFlags, { environment }: CliContext): readonly string[] {
  const lists = [
    'allow',
    'annotation',
    'attest',
    'build-context',
    'cache-to',
    'no-cache-filter',
    'output',
    'ssh',
  ] as const
  const given: Readonly<Record<string, boolean>> = {
    ...Object.fromEntries(lists.map(name => [`--${name}`, flags[name].length > 0])),
    [SOURCE_POLICY_VARIABLE]: Boolean(environment[SOURCE_POLICY_VARIABLE]),
    '--push': flags.push,
    '--check': flags.check,
    '--call': (flags.call ?? 'build') !== 'build',
    '--metadata-file': flags['metadata-file'] !== undefined,
    '--provenance': flags.provenance !== undefined && !isFalse(flags.provenance),
    '--sbom': flags.sbom !== undefined && !isFalse(flags.sbom),
    '--progress rawjson': flags.progress === 'rawjson',
    '--cache-from type=…': flags['cache-from'].some(text => text.includes('=')),
    '--platform with several values': platformsOf(flags, environment).length > 1,
  }
  return Object.keys(given).filter(name => given[name])
}

/** The first given flag that needs the classic API: BuildKit's lacks it, or this daemon would ignore it there. */
async function classicOnlyFlag(
  { signal }: CliContext,
  { client }: Builder,
  flags: BuildFlags,
): Promise<string | undefined> {
  if (!['', 'default', 'host', 'none'].includes(flags.network ?? '')) return `--network ${flags.network ?? ''}`
  if (flags.squash) return '--squash'
  if (flags['security-opt'].length > 0) return '--security-opt'
  const [limit] = LIMIT_OPTIONS.find(([flag]) => Boolean(flags[flag])) ?? []
  if (limit === undefined) return undefined
  return (await hasCapability(client, signal, LIMITS_CAPABILITY)) ? undefined : `with this daemon --${limit}`
}
