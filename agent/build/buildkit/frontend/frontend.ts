import { join } from 'node:path'
import { Readable } from 'node:stream'
import type { BuildDefinition } from '../../../../src/api/buildkit/gateway.ts'
import { SECRETS_RPC } from '../../../../src/api/buildkit/methods.ts'
import type { BuildRequest, ContextFolder } from '../../../../src/api/engine/build-request.ts'
import type { BuildSteps } from '../../../../src/api/engine/build-steps.ts'
import { createHexId } from '../../../../src/base/ids.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import type { Builder } from '../../../engine/engine.ts'
import type { ClientBuild } from '../control/client-builds.ts'
import { openAgentSocket } from '../session/agent-socket.ts'
import type { BuildClient } from '../session/client-session.ts'
import { credentialsFor } from '../session/credentials.ts'
import { unlessMissing } from '../session/unless-missing.ts'
import { checkDefinition, type HostImages } from './check-definition.ts'
import { registriesOf } from './image-registries.ts'
import { frontendRequest, type FrontendOptions } from './frontend-request.ts'
import { importLayouts } from './import-layout.ts'
import { openMainContext } from './main-context.ts'
import { openClientFolder, type FolderParts } from './open-folder.ts'
import { readNamedContexts } from './named-contexts.ts'
import { showPlace } from './show-place.ts'

export interface FrontendParts extends HostImages, Pick<FolderParts, 'client' | 'ownerOf' | 'folderKeyOf'> {
  readonly build: ClientBuild
  /** Shows the steps of the Dockerfile. */
  readonly steps: BuildSteps
  readonly builder: Builder
  readonly engine: Pick<BuilderParts, 'root' | 'random' | 'store' | 'kernel'>
  /** Definitions of contexts that the client has from elsewhere, by name. */
  readonly inputs: Readonly<Record<string, BuildDefinition>>
}

/** Builds a Dockerfile. @returns the image's id. @throws `build-step-failed` */
export async function buildDockerfile(
  options: FrontendOptions,
  parts: FrontendParts,
  signal: AbortSignal,
): Promise<string> {
  const { build, client, builder } = parts
  const lent = lentBy(parts, signal)
  const folders = { ...parts, ...lent }
  // Refused before anything is read.
  const request = frontendRequest(options, { registryAuth: {}, secrets: new Map() })
  const layouts = await importLayouts(options, { ...parts, store: parts.engine.store }, signal)
  const { contexts, registries } = readNamedContexts(options, { ...folders, layouts })
  const { definition, folder: remote } = await openMainContext(options, folders, signal)
  const { text, excludes } = definition
  const file = { name: request.dockerfile === '' ? 'Dockerfile' : request.dockerfile, text }
  try {
    checkDefinition(definition, request, parts)
  } catch (error) {
    await remote?.[Symbol.asyncDispose]()
    throw showPlace(error, file)
  }
  const folder = remote ?? (await loadContext(excludes, parts, signal))
  const solving = builder.solve(
    {
      ...request,
      dockerfileText: text,
      folder,
      contexts,
      entitlements: build.entitlements,
      noteImage: material => build.materials.set(`${material.name} ${material.platform}`, material),
      ...lent,
      ...(build.exchange === undefined ? {} : { exchange: build.exchange }),
      registryAuth: await credentialsOf(client, [...registriesOf(text, request.buildArgs), ...registries], signal),
    },
    Readable.from([]),
    parts.steps,
    signal,
  )
  return solving.catch((error: unknown) => {
    throw showPlace(error, file)
  })
}

async function loadContext(
  excludes: readonly string[],
  parts: FrontendParts,
  signal: AbortSignal,
): Promise<ContextFolder> {
  const step = parts.build.progress.begin('[internal] load build context')
  try {
    const folder = await openClientFolder({ folder: 'context', excludes }, parts, signal)
    step.end()
    return folder
  } catch (error) {
    step.end((error as Error).message)
    throw error
  }
}

/** What a client lends to steps and repositories: its SSH agents, each with a socket of its own, and its secrets. */
export function lentBy(
  { client, engine: { root, random } }: Pick<FrontendParts, 'client' | 'engine'>,
  signal: AbortSignal,
): Required<Pick<BuildRequest, 'openAgent' | 'readSecret'>> {
  return {
    openAgent: id => openAgentSocket(client, id, join(root, 'secrets', createHexId(random).slice(0, 12)), signal),
    readSecret: async id => (await unlessMissing(client.unary(SECRETS_RPC.getSecret, { id }, { signal })))?.data,
  }
}

async function credentialsOf(
  client: BuildClient,
  registries: readonly string[],
  signal: AbortSignal,
): Promise<Readonly<Record<string, string>>> {
  const known: Record<string, string> = {}
  for (const registry of registries) {
    const found = await credentialsFor(client, registry, signal)
    if (found !== undefined) known[registry] = found
  }
  return known
}
