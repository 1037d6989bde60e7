import { writeFile } from 'node:fs/promises'
import { printError, type CliContext } from '../../cli-context.ts'
import { credentialStore } from '../../registry/pull-image.ts'
import type { BuildFlags } from '../build-flags.ts'
import { secretsHeader } from '../build-secrets.ts'
import { buildQuery, isQuiet } from './build-query.ts'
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
