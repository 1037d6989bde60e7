import { make } from '../../../../src/api/codec/codec.ts'
import { DOCKERFILE_OPTION, DOCKERIGNORE_OPTION } from '../../../../src/api/engine/pushed-image-json.ts'
import type {
  BuildDefinition,
  FrontendSolveRequest,
  FrontendSolveResponse,
} from '../../../../src/api/generated/buildkit/gateway.ts'
import { abortable } from '../../../../src/base/async/abort.ts'
import { checkSyntax } from '../../../dockerfile/directives.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import type { Builder } from '../../../engine/engine.ts'
import { CacheExchange } from '../../export/cache/cache-exchange.ts'
import { readCacheSource } from '../../export/cache/cache-options.ts'
import { readProvenance } from '../../export/provenance.ts'
import { checkDeployerFrontend } from '../confined/decisions.ts'
import { buildPlatforms } from '../frontend/build-platforms.ts'
import { builtImageId, sourceOf } from '../frontend/llb-definition.ts'
import { clientSecretAccess, describeDockerfile } from '../frontend/frontend.ts'
import { checkFrontendOptions } from '../frontend/frontend-options.ts'
import type { FrontendOptions } from '../frontend/frontend-request.ts'
import { openSource } from '../frontend/open-folder.ts'
import { BuildPolicy, resolveImage } from '../policy/build-policy.ts'
import type { BuildClient, ClientSessions } from '../session/client-session.ts'
import type { ClientBuild } from './client-builds.ts'
import type { Confined, FindPushedImage } from './cluster-build.ts'
import { refuseUnknownFields } from './known-fields.ts'
import { notSupported } from './option-table.ts'
import { cacheImportsOf, type SolveSettings } from './solve-request.ts'

export interface SolveDeps {
  readonly builder: Builder
  readonly engine: BuilderParts
  readonly sessions: ClientSessions
  readonly findPushedImage?: FindPushedImage | undefined
  readonly confined?: Confined | undefined
}
/** `terms` holds the settings of the build's Control.Solve request. */
type CallDeps = SolveDeps & { readonly build: ClientBuild; readonly terms: SolveSettings; readonly client: BuildClient }

/** Builds a Dockerfile, answers a subrequest about it, or opens a source whose files the client wants to read. */
export async function solveFrontend(
  request: FrontendSolveRequest,
  build: ClientBuild,
  given: SolveDeps,
  signal: AbortSignal,
): Promise<FrontendSolveResponse> {
  const { frontend, frontendOpt, frontendInputs: inputs, definition } = request
  const { builder, engine, sessions, confined, findPushedImage } = given
  if (confined !== undefined) checkDeployerFrontend(request)
  refuseUnknownFields(request, "frontend's SolveRequest")
  const settings = await abortable(build.opened.promise, signal)
  const client = await sessions.find(settings.session, signal)
  const call = { ...given, build, terms: settings, client }
  const policy = await policyOf(request, call)
  // Finds the client session that serves a local folder, if the source policy allows that folder.
  const ownerOf = async (folder: string): Promise<BuildClient> => {
    await policy?.check({ identifier: `local://${folder}`, attrs: {} })
    const id = frontendOpt[`local-sessionid:${folder}`]
    return id === undefined ? client : sessions.find(id, signal)
  }
  const folderKeyOf = (owner: BuildClient): string => sessions.folderKeyOf(owner)
  const { architecture } = engine
  // Hide the image store from the linter in deployers' builds: its warnings would reveal details of the host's images.
  const store = confined === undefined ? engine.store : { find: () => undefined }
  const steps = build.progress
  const parts = { build, steps, client, ownerOf, folderKeyOf, builder, engine, store, architecture, inputs }
  if (frontend === '') {
    if (definition === undefined) return {}
    if (policy !== undefined) await checkSourceOfDefinition(definition, policy)
    const folder = await openSource(sourceOf(definition), { ...parts, ...clientSecretAccess(parts, signal) }, signal)
    const id = `folder-${build.folders.size}`
    build.folders.set(id, folder)
    build.held.push(() => folder[Symbol.asyncDispose]())
    return { result: { ref: { id, def: definition }, metadata: {} } }
  }
  Object.assign(build, { frontend, options: redactedOptions(frontendOpt) })
  if (frontend !== 'dockerfile.v0') checkSyntax(frontendOpt['source'] ?? frontend)
  // Refuse bad options before reading anything.
  checkFrontendOptions(frontendOpt)
  readProvenance(frontendOpt)
  const options = policy === undefined ? frontendOpt : await applyPolicyToContexts(frontendOpt, inputs, policy)
  if (options['requestid'] !== undefined) {
    const answer = Object.entries(await describeDockerfile(options, parts, signal))
    return { result: { metadata: Object.fromEntries(answer.map(([name, text]) => [name, Buffer.from(text)])) } }
  }
  build.exchange ??= openExchange(request, call)
  return { result: await buildPlatforms(options, { ...parts, findPushedImage, confined }, signal) }
}

/** Creates the build's source policy. Undefined if the client has set none. */
async function policyOf(
  { sourcePolicies, frontendOpt }: FrontendSolveRequest,
  { build, terms, client, engine, sessions }: CallDeps,
): Promise<BuildPolicy | undefined> {
  if (sourcePolicies.some(({ rules }) => rules.length > 0))
    throw notSupported('a source policy of a single call (SourcePolicies)')
  const { sourceRules: rules, policySession } = terms
  if (policySession === '' && rules.every(each => each.rules.length === 0)) return undefined
  const { signal } = build.stop
  const verifier = policySession === '' ? undefined : await sessions.find(policySession, signal)
  const pulls = frontendOpt['image-resolve-mode'] === 'pull'
  build.policy = new BuildPolicy(
    {
      rules,
      verifier,
      architecture: engine.architecture,
      resolve: (name, platform) => resolveImage({ name, platform, pulls }, engine, client, signal),
    },
    signal,
  )
  return build.policy
}

/** Sets up cache import and export, and warns about each cache that is skipped. */
function openExchange(request: FrontendSolveRequest, { build, terms, client, engine }: CallDeps): CacheExchange {
  const { progress } = build
  const imports = cacheImportsOf([...terms.cacheFrom, ...request.cacheImports], request.frontendOpt)
  const sources = imports.map(readCacheSource)
  for (const reason of new Set([...sources, ...terms.cacheTo].flatMap(each => ('reason' in each ? each.reason : [])))) {
    const step = progress.begin('[internal] skipping a cache')
    step.warn([make('BuildWarning', { level: 1, short: Buffer.from(`${reason}; the build goes on without it`) })])
    step.end()
  }
  const keepsLayers = terms.cacheTo.some(target => 'name' in target)
  const exchange = new CacheExchange({ sources, keepsLayers }, { ...engine, progress, client }, build.stop.signal)
  build.held.push(() => exchange[Symbol.asyncDispose]())
  return exchange
}

/** The options for the history and attestations, without passwords in URLs, cache tokens or files. */
export function redactedOptions(options: FrontendOptions): FrontendOptions {
  const entries = Object.entries(options).filter(
    ([name]) => !['cache-imports', DOCKERFILE_OPTION, DOCKERIGNORE_OPTION].includes(name),
  )
  return Object.fromEntries(entries.map(([name, value]) => [name, value.replace(/^(\w+:\/\/)[^/@]*@/, '$1')]))
}

/**
 * Checks the build contexts named in the options against the source policy. Images and the client's folders are checked
 * later, when they are opened.
 * @returns the options, with any URLs that the policy has rewritten
 */
async function applyPolicyToContexts(
  options: FrontendOptions,
  inputs: Readonly<Record<string, BuildDefinition>>,
  policy: BuildPolicy,
): Promise<FrontendOptions> {
  for (const input of Object.values(inputs)) await checkSourceOfDefinition(input, policy)
  const converted = { ...options }
  for (const [name, value] of Object.entries(options)) {
    if (!/^context(:|$)/.test(name) || /^(docker-image:|local:|input:|$)/.test(value)) continue
    if (value.startsWith('oci-layout://')) {
      await policy.check({ identifier: value, attrs: {} })
      continue
    }
    const { address, checksum } = await policy.address({ address: value, checksum: undefined })
    if (checksum !== undefined) throw notSupported(`a policy that converts the context ${value} to one with a checksum`)
    converted[name] = address
  }
  return converted
}

async function checkSourceOfDefinition(definition: BuildDefinition, policy: BuildPolicy): Promise<void> {
  const { identifier, attrs } = sourceOf(definition)
  if (builtImageId({ identifier, attrs }) === undefined) await policy.check({ identifier, attrs })
}
