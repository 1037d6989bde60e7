import type { BuildMessage } from '../../src/api/engine/build-request.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { parseReference, referenceKey } from '../../src/api/engine/image-reference.ts'
import type { StoredImage } from '../engine/image/image-store.ts'
import { parsePlatform } from '../engine/image/platform.ts'
import type { BuildSession } from './build-session.ts'

/**
 * Id of a FROM image; pulls it when it is missing or when the build asks for `--pull`.
 * @param platform "linux/arm64", or '' for this machine's
 * @throws `no-such-image`, `wrong-platform`, those of pulling
 */
export async function* baseImage(
  name: string,
  platform: string,
  session: BuildSession,
): AsyncGenerator<BuildMessage, string> {
  const {
    parts: { store, images, architecture },
    request,
    signal,
  } = session
  const local = store.find(name)
  const wanted = platform === '' ? undefined : architectureOf(platform, architecture)
  const fits = (image: StoredImage): boolean =>
    wanted === undefined || (image.file.architecture ?? architecture) === wanted
  // Registries have no lookup by image id, so `pull` does not apply to one.
  if (local !== undefined && fits(local) && (!request.pull || isId(name))) {
    await store.marks.touch(local.id)
    return local.id
  }
  if (images.pull === undefined) throw missing(name, local, platform)
  const reference = parseReference(name)
  const registry = reference.repository.slice(0, reference.repository.indexOf('/'))
  const auth = registryAuth(registry, request.registryAuth) ?? (await request.readCredentials?.(registry))
  for await (const message of images.pull(
    {
      reference: name,
      allTags: false,
      ...(platform === '' ? {} : { platform }),
      ...(auth === undefined ? {} : { registryAuth: auth }),
    },
    signal,
  )) {
    if (typeof message['error'] === 'string') throw new ShoalError('unavailable', 'pull-failed', message['error'])
    yield message
  }
  const pulled = store.find(name)
  if (pulled === undefined || !fits(pulled)) throw missing(name, pulled, platform)
  // The name stays with the image that `docker run` can start.
  if (local !== undefined && !fits(local) && (local.file.architecture ?? architecture) === architecture)
    await store.name(referenceKey(reference), local.id)
  return pulled.id
}

function isId(name: string): boolean {
  return /^sha256:[0-9a-f]{64}$/.test(name)
}

/** "linux/arm64/v8" -> "arm64" @throws `invalid-platform`, `bad-platform` */
function architectureOf(platform: string, own: string): string {
  const { os, architecture } = parsePlatform(platform, { os: 'linux', architecture: own })
  if (os !== 'linux')
    throw new ShoalError(
      'invalid-argument',
      'bad-platform',
      `failed to parse platform ${platform}: only linux is supported, as in linux/amd64`,
    )
  return architecture
}

function missing(name: string, found: StoredImage | undefined, platform: string): ShoalError {
  if (found === undefined)
    return new ShoalError('not-found', 'no-such-image', `No such image: ${name}; load or import it first`)
  return new ShoalError(
    'not-found',
    'wrong-platform',
    `image with reference ${name} was found but its platform (linux/${found.file.architecture ?? ''}) does not ` +
      `match the specified platform (${platform})`,
  )
}

/** The docker CLI stores Docker Hub credentials under the Hub's old address. */
export function registryAuth(host: string, known: Readonly<Record<string, string>>): string | undefined {
  return (
    known[host] ??
    (host === 'docker.io'
      ? (known['https://index.docker.io/v1/'] ?? known['index.docker.io'])
      : (known[`https://${host}`] ?? known[`http://${host}`]))
  )
}
