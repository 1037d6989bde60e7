import { ShoalError } from '../../../../src/base/errors.ts'
import { sha256Digest } from '../../../../src/system/sha256.ts'
import type { Builder } from '../../../engine/engine.ts'
import type { ImageStore } from '../../../engine/image/image-store.ts'
import { choosePlatform, parsePlatform } from '../../../engine/image/platform.ts'
import { CONFIG_BYTES_MAX } from '../../../engine/registry/describe-image.ts'
import { MANIFEST_BYTES_MAX, parseManifest } from '../../../engine/registry/manifest.ts'
import { holdResult, type ClientBuild } from '../control/client-builds.ts'
import type { BuildClient } from '../session/client-session.ts'
import { ClientStore } from '../session/client-store.ts'
import type { FrontendOptions } from './frontend-request.ts'

const LAYOUT = /^oci-layout:\/\/([^/:@]+)(?::[^@]*)?@(sha256:[0-9a-f]{64})$/

export interface LayoutDeps {
  readonly client: BuildClient
  readonly build: ClientBuild
  readonly builder: Builder
  readonly store: ImageStore
  /** "amd64" */
  readonly architecture: string
}

/**
 * Imports images from the client's OCI layouts (`--build-context base=oci-layout://FOLDER`).
 * @returns their ids by the option that names them
 * @throws `wrong-platform`, `malformed-image`
 */
export async function importLayouts(
  options: FrontendOptions,
  deps: LayoutDeps,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  const ids = new Map<string, string>()
  for (const [option, value] of Object.entries(options)) {
    const [, name, digest] = (option.startsWith('context:') ? LAYOUT.exec(value) : null) ?? []
    if (name === undefined || digest === undefined) continue
    const step = deps.build.progress.begin(`[context ${option.slice('context:'.length)}] load the OCI layout`)
    try {
      const source = new ClientStore(deps.client, `oci:${name}`, signal)
      ids.set(option, await importImage(source, digest, options['platform'] ?? '', deps))
      step.end()
    } catch (error) {
      step.end((error as Error).message)
      throw error
    }
  }
  return ids
}

async function importImage(
  source: ClientStore,
  digest: string,
  platform: string,
  deps: Omit<LayoutDeps, 'client'>,
): Promise<string> {
  const { build, builder, store, architecture } = deps
  const manifest = parseManifest(await source.readSmall(digest, MANIFEST_BYTES_MAX), '')
  const hostPlatform = { os: 'linux', architecture }
  if (manifest.kind === 'index') {
    const found = choosePlatform(
      manifest.manifests,
      platform === '' ? hostPlatform : parsePlatform(platform, hostPlatform),
    )
    if (found === undefined)
      throw new ShoalError('not-found', 'wrong-platform', `the OCI layout has no image for ${platform || 'this host'}`)
    return importImage(source, found.digest, platform, deps)
  }
  const config = await source.readSmall(manifest.config.digest, CONFIG_BYTES_MAX)
  const { rootfs } = JSON.parse(config.toString()) as { readonly rootfs: { readonly diff_ids: readonly string[] } }
  const unpin = await store.pin(rootfs.diff_ids)
  try {
    for (const [at, diffId] of rootfs.diff_ids.entries()) {
      if ((await store.layers.get(diffId)) !== undefined) continue
      const blob = manifest.layers[at]?.digest ?? ''
      await using unpacked = await store.layers.unpack(source.read(blob))
      await store.layers.keep(unpacked, diffId)
    }
    const id = sha256Digest(config)
    if (id !== manifest.config.digest)
      throw new ShoalError('invalid-argument', 'malformed-image', `${manifest.config.digest} is the image ${id}`)
    holdResult(id, build, { builder, engine: { store } })
    await store.add(config)
    return id
  } finally {
    await unpin()
  }
}
