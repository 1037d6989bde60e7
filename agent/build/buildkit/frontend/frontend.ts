import { join } from 'node:path'
import { Readable } from 'node:stream'
import { encode } from '../../../../src/api/codec/codec.ts'
import type { BuildRequest, FolderSource } from '../../../../src/api/engine/build-request.ts'
import type { BuildSteps } from '../../../../src/api/engine/build-steps.ts'
import type { BuildDefinition } from '../../../../src/api/generated/buildkit/gateway.ts'
import { SECRETS_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { DetailedError } from '../../../../src/base/detailed-error.ts'
import { hasCode, messageOf, ShoalError } from '../../../../src/base/errors.ts'
import { createHexId } from '../../../../src/base/ids.ts'
import { DockerfileError } from '../../../dockerfile/dockerfile-error.ts'
import { answerSubrequest, isSubrequest } from '../../../dockerfile/subrequest.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import type { Builder } from '../../../engine/engine.ts'
import { lentFolder } from '../../stages/source-folders.ts'
import { StepError } from '../../stages/step-error.ts'
import { holdResult, type ClientBuild } from '../control/client-builds.ts'
import { clusterRequest, type Confined, type FindPushedImage } from '../control/cluster-build.ts'
import { openAgentSocket } from '../session/agent-socket.ts'
import { credentialsFor } from '../session/credentials.ts'
import { unlessMissing } from '../session/client-session.ts'
import { checkDockerfile, lintContext, type HostImages } from './check-definition.ts'
import { frontendRequest, notSupported, type FrontendOptions } from './frontend-request.ts'
import { importLayouts } from './import-layout.ts'
import { openMainContext } from './main-context.ts'
import { readNamedContexts } from './named-contexts.ts'
import { openClientFolder, type FolderDeps } from './open-folder.ts'

/** gRPC's status "unknown", which BuildKit gives failed steps. */
const GRPC_UNKNOWN = 2
/** Type URL of the error detail from which clients print the failing Dockerfile lines. */
const SOURCE_TYPE = 'github.com/moby/buildkit/errdefs.Source+json'

export interface FrontendDeps extends HostImages, Pick<FolderDeps, 'client' | 'ownerOf' | 'folderKeyOf'> {
  readonly build: ClientBuild
  /** Reports the progress of the Dockerfile's steps. */
  readonly steps: BuildSteps
  readonly builder: Builder
  readonly findPushedImage?: FindPushedImage | undefined
  readonly confined?: Confined | undefined
  readonly engine: Pick<BuilderParts, 'root' | 'random' | 'store' | 'kernel' | 'registry'>
  /** Contexts that the client passes as LLB definitions, by name. */
  readonly inputs: Readonly<Record<string, BuildDefinition>>
}

/** Builds a Dockerfile. @returns the image's id. @throws `build-step-failed` */
export async function buildDockerfile(
  options: FrontendOptions,
  deps: FrontendDeps,
  signal: AbortSignal,
): Promise<string> {
  const { build, client, builder } = deps
  const secretAccess = clientSecretAccess(deps, signal)
  const folderDeps = { ...deps, ...secretAccess }
  // Refuse bad options before reading anything.
  const request = frontendRequest(options, { registryAuth: {}, secrets: new Map() })
  const layouts = await importLayouts(options, { ...deps, store: deps.engine.store }, signal)
  const contexts = readNamedContexts(options, { ...folderDeps, layouts })
  const { definition, folder } = await openMainContext(options, folderDeps, signal)
  await using remote = folder
  const { text, excludes } = definition
  try {
    checkDockerfile(definition, request, deps)
    const fullRequest: BuildRequest = {
      ...request,
      dockerfileText: text,
      context: remote === undefined ? clientContext(excludes, folderDeps) : lentFolder(remote),
      contexts,
      entitlements: build.entitlements,
      noteImage: material => build.materials.set(`${material.name} ${material.platform}`, material),
      noteResult: id => holdResult(id, build, deps),
      noteSourceDate: ms => (build.sourceDateMs = ms),
      ...(build.policy === undefined ? {} : { policy: build.policy }),
      ...secretAccess,
      ...clusterRequest({ options, text }, deps, signal),
      ...(build.exchange === undefined ? {} : { exchange: build.exchange }),
      readCredentials: registry => credentialsFor(client, registry, signal),
    }
    return await builder.solve(fullRequest, Readable.from([]), deps.steps, signal)
  } catch (error) {
    throw withSourceLocation(error, { name: request.dockerfile === '' ? 'Dockerfile' : request.dockerfile, text })
  }
}

function clientContext(excludes: readonly string[], deps: FrontendDeps): FolderSource {
  return {
    kind: 'folder',
    open: async (paths, signal) => {
      const step = deps.build.progress.begin('[internal] load build context')
      try {
        const files = { folder: 'context', excludes, ...(paths === undefined ? {} : { paths }) }
        const folder = await openClientFolder(files, deps, signal)
        step.end()
        return folder
      } catch (error) {
        step.end((error as Error).message)
        throw error
      }
    },
  }
}

/** Gives steps and git checkouts access to the client's secrets and SSH agents (one socket for each agent). */
export function clientSecretAccess(
  { client, engine: { root, random } }: Pick<FrontendDeps, 'client' | 'engine'>,
  signal: AbortSignal,
): Required<Pick<BuildRequest, 'openAgent' | 'readSecret'>> {
  return {
    openAgent: id => openAgentSocket(client, id, join(root, 'secrets', createHexId(random).slice(0, 12)), signal),
    readSecret: async id =>
      client.posted?.secrets.get(id) ??
      (await unlessMissing(client.unary(SECRETS_RPC.getSecret, { id }, { signal })))?.data,
  }
}

/**
 * Answers `docker build --check` and `--call`: nothing is built.
 * @returns metadata of the result
 * @throws `not-supported`, `no-dockerfile`, mistakes in the Dockerfile
 */
export async function describeDockerfile(
  { requestid = '', ...options }: FrontendOptions,
  deps: FrontendDeps,
  signal: AbortSignal,
): Promise<Readonly<Record<string, string>>> {
  if (!isSubrequest(requestid)) throw notSupported(`the request ${requestid} (--call)`)
  const request = frontendRequest(options, { registryAuth: {}, secrets: new Map() })
  const { dockerfile, target } = request
  const filename = dockerfile === '' ? 'Dockerfile' : dockerfile
  const folderDeps = { ...deps, ...clientSecretAccess(deps, signal) }
  const { definition, folder } = await openMainContext(options, folderDeps, signal)
  await folder?.[Symbol.asyncDispose]()
  return answerSubrequest(requestid, definition.text, {
    filename,
    ...lintContext(definition, request, deps),
    allStages: target === '',
  })
}

/** Adds the lines of the Dockerfile that clients print around a failed instruction. */
function withSourceLocation(error: unknown, file: { readonly name: string; readonly text: string }): unknown {
  const line = lineOf(error)
  if (!(error instanceof ShoalError) || line === undefined) return error
  const source = {
    info: { filename: file.name, data: Buffer.from(file.text).toString('base64') },
    ranges: [{ start: { line }, end: { line } }],
  }
  const bytes = encode('BuildError', {
    code: GRPC_UNKNOWN,
    message: error.message,
    details: [{ typeUrl: SOURCE_TYPE, value: Buffer.from(JSON.stringify(source)) }],
  })
  return new DetailedError(error.kind, error.code, error.message, { code: GRPC_UNKNOWN, bytes }, { cause: error })
}

function lineOf(error: unknown): number | undefined {
  if (error instanceof StepError || error instanceof DockerfileError) return error.line
  const [, line] = hasCode(error, 'bad-dockerfile') ? (/ line (\d+):/.exec(messageOf(error)) ?? []) : []
  return line === undefined ? undefined : Number(line)
}
