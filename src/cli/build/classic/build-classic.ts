import { writeFile } from 'node:fs/promises'
import { splitPair } from '../../../base/text/parse-values.ts'
import type { Query } from '../../../client/api-client.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { ulimitOf } from '../../container/ulimit.ts'
import { objectOf, splitFields } from '../../container/values.ts'
import { credentialStore } from '../../registry/pull-image.ts'
import { LIMIT_OPTIONS, type BuildFlags } from '../build-flags.ts'
import { secretsHeader } from '../build-secrets.ts'
import { buildSource } from './build-source.ts'
import { registryConfig } from './registry-config.ts'

interface Message {
  readonly stream?: string
  readonly status?: string
  readonly id?: string
  readonly error?: string
  readonly errorDetail?: { readonly code?: number }
  readonly aux?: { readonly ID?: string }
}

/**
 * Builds an image by the classic API, POST /build, and prints its progress.
 * @param path a folder, a URL, or "-" for `stdin`
 * @returns false, with the exit status set, when the build failed
 */
export async function buildClassic(
  context: CliContext,
  path: string,
  flags: BuildFlags,
  stdin: AsyncIterable<Uint8Array>,
): Promise<boolean> {
  const { body, remote, dockerfile } = await buildSource(path, flags.file, stdin)
  const credentials = await registryConfig(credentialStore(context))
  const headers = {
    ...(flags.secret.length === 0 && flags.secretData === undefined
      ? {}
      : { 'x-shoal-build-secrets': secretsHeader(flags, context.environment) }),
    ...(credentials === undefined ? {} : { 'x-registry-config': credentials }),
  }
  const stream = await context.api().stream('POST', '/build', {
    query: { ...buildQuery(flags, context.environment), dockerfile, remote },
    headers,
    body,
    signal: context.signal,
  })
  return show(context, stream, flags)
}

async function show(context: CliContext, stream: AsyncIterable<unknown>, flags: BuildFlags): Promise<boolean> {
  let id = ''
  for await (const { stream: text, status, id: layer, error, errorDetail, aux } of messages(stream)) {
    if (error !== undefined) {
      printError(context, error)
      context.setExitCode(errorDetail?.code ?? 1)
      return false
    }
    if (text !== undefined) context.stdout.write(text)
    else if (status !== undefined)
      context.stdout.write(`${layer === undefined || layer === '' ? '' : `${layer}: `}${status}\n`)
    id = aux?.ID ?? (isQuiet(flags) && text !== undefined ? text.trim() : id)
  }
  if (flags.iidfile !== undefined) await writeFile(flags.iidfile, id)
  return true
}

async function* messages(stream: AsyncIterable<unknown>): AsyncIterable<Message> {
  const decoder = new TextDecoder()
  let rest = ''
  for await (const chunk of stream) {
    const lines = (rest + decoder.decode(chunk as Uint8Array, { stream: true })).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) if (line.trim() !== '') yield JSON.parse(line) as Message
  }
  if (rest.trim() !== '') yield JSON.parse(rest) as Message
}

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

function isQuiet({ quiet, progress }: BuildFlags): boolean {
  return quiet || progress === 'quiet' || progress === 'none'
}
