import { closeSync, openSync, rmSync, writeSync } from 'node:fs'
import { resolve } from 'node:path'
import { ShoalError } from '../../base/errors.ts'
import { hasText } from '../../client/error-text.ts'
import { printError, type CliContext } from '../cli-context.ts'
import type { FlagValues } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'
import { pullImage } from '../registry/pull-image.ts'
import { checkBindSources } from './check-bind-sources.ts'
import type { CreateBody } from './create-body.ts'
import type { CREATE_FLAGS } from './create-flags.ts'
import { badValue } from './values.ts'
import { withTag } from '../../api/engine/image-reference.ts'

type Values = Pick<
  FlagValues<typeof CREATE_FLAGS>,
  'name' | 'platform' | 'pull' | 'quiet' | 'cidfile' | 'use-api-socket'
>
interface Created {
  readonly Id: string
  readonly Warnings?: readonly string[] | null
}

/**
 * Creates a container, and pulls its image if `--pull` requires it. Warnings and the pull's progress go to standard
 * error: standard output belongs to the container.
 * @returns the ID
 */
export async function makeContainer(context: CliContext, body: CreateBody, flags: Values): Promise<string> {
  const image = body.Image ?? ''
  const pullPolicy = flags.pull ?? 'missing'
  if (!['always', 'missing', 'never'].includes(pullPolicy))
    throw badValue('pull', pullPolicy, 'it is always, missing or never')
  await checkBindSources(context, body.HostConfig.Mounts ?? [], body.HostConfig.Binds ?? [])
  const platform = flags.platform ?? context.environment['DOCKER_DEFAULT_PLATFORM']
  const pull = (): Promise<void> =>
    pullImage({ ...context, stdout: context.stderr }, image, {
      isQuiet: flags.quiet,
      ...(platform === undefined ? {} : { platform }),
    })
  const apiSocketModule = flags['use-api-socket'] ? await loadApiSocket() : undefined
  const credentials = await apiSocketModule?.credentialsJson(context)
  const finalBody = (await apiSocketModule?.withApiSocket(context, body, credentials !== undefined)) ?? body
  const create = (): Promise<Created> =>
    context.api().post('/containers/create', finalBody, { name: flags.name, platform })
  using file = flags.cidfile === undefined ? undefined : new IdFile(resolve(flags.cidfile))
  if (pullPolicy === 'always') await pull()
  const made = await create().catch(async (error: unknown) => {
    if (pullPolicy !== 'missing' || !isImageMissing(error)) throw error
    if (!flags.quiet) context.stderr.write(`Unable to find image '${withTag(image)}' locally\n`)
    await pull()
    return create()
  })
  file?.write(made.Id)
  if (credentials !== undefined) await apiSocketModule?.copyCredentials(context, `/containers/${made.Id}`, credentials)
  for (const warning of made.Warnings ?? []) printError(context, `WARNING: ${warning}`)
  return made.Id
}

/** Loaded on demand, since it imports the tar library. */
async function loadApiSocket() {
  return import('./api-socket.ts')
}

function isImageMissing(error: unknown): boolean {
  return error instanceof ShoalError && error.kind === 'not-found' && hasText(error, 'noSuchImage')
}

/**
 * The file of --cidfile. It is created before the container, so that no container lacks its file, and removed if it
 * stays empty.
 */
class IdFile implements Disposable {
  readonly #path: string
  readonly #file: number
  #isWritten = false

  constructor(path: string) {
    this.#path = path
    try {
      this.#file = openSync(path, 'wx')
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
      throw badUsage(`${path} already exists: remove it, unless its container is still running`)
    }
  }

  write(id: string): void {
    writeSync(this.#file, id)
    this.#isWritten = true
  }

  [Symbol.dispose](): void {
    closeSync(this.#file)
    if (!this.#isWritten) rmSync(this.#path, { force: true })
  }
}
