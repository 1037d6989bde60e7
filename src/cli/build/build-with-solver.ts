import { writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import type { BuildStatus } from '../../api/generated/buildkit/control.ts'
import type { SourceRules } from '../../api/generated/buildkit/policy.ts'
import { parseReference, referenceKey } from '../../api/engine/image-reference.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { createId } from '../../base/ids.ts'
import { CryptoRandom } from '../../platform/clock/crypto-random.ts'
import { SocketServer } from '../../platform/rpc/socket-server.ts'
import { sha256Hex } from '../../system/sha256.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { badValue } from '../container/values.ts'
import { pushImage } from '../registry/push-image.ts'
import type { BuildFlags } from './build-flags.ts'
import { readSecrets } from './build-secrets.ts'
import type { Builder, BuildWorker } from './connect-builder.ts'
import { openProgress } from './progress/open-progress.ts'
import { printCallResult, readCall, type Call } from './progress/call-result.ts'
import { reportFailure } from './progress/report-failure.ts'
import { isTrue } from './request/attributes.ts'
import { indexCaches, readCaches, type Caches } from './request/caches.ts'
import { frontendOptions } from './request/frontend-options.ts'
import { inlineDefinition, readInputs, type BuildInputs } from './request/inputs.ts'
import { LOCAL_DELETE, readOutputs, type BuildOutput } from './request/outputs.ts'
import { readSourcePolicy, SOURCE_POLICY_VARIABLE } from './request/policies.ts'
import { OciLayout, type Descriptor } from './session/oci-layout.ts'
import { serveSession, type SessionResources } from './session/serve-session.ts'
import { SshAgents } from './session/ssh-agents.ts'
import { failureOf, hasCapability, solve, type SolveResult } from './solve.ts'

type StringMap = Readonly<Record<string, string>>

interface Plan extends SessionResources {
  readonly options: StringMap
  readonly caches: Caches
  /** The frontend subrequest of --call or --check, which runs instead of a build. */
  readonly call: Call | undefined
}

export interface SolverBuildRequest {
  /** A folder, a URL, or "-" for `stdin`. */
  readonly path: string
  readonly flags: BuildFlags
  readonly stdin: AsyncIterable<Uint8Array>
  /** Extra frontend options, in addition to those from the flags. */
  readonly options?: StringMap
}

/** Builds as a client of BuildKit's API. @returns false, with the exit status set, when the build failed */
export async function buildWithSolver(
  context: CliContext,
  builder: Builder,
  buildRequest: SolverBuildRequest,
): Promise<boolean> {
  const { flags } = buildRequest
  const progress = openProgress(context, flags)
  const built = await runBuild(context, builder, buildRequest, status => progress.show(status)).catch(
    (error: unknown) => {
      if (progress.steps.all.length > 0) progress.end()
      if (context.signal.aborted || !hasCode(error, 'peer-call-failed')) throw error
      reportFailure(context, failureOf(error), progress.steps)
      return undefined
    },
  )
  if (built === undefined) return false
  progress.end()
  const { plan, ref, answer, metadata } = built
  if (plan.call !== undefined) return printCallResult(context, plan.call, metadata)
  await finishOutputs(context, plan, answer, { worker: builder.worker, isQuiet: progress.isQuiet })
  await reportResult(context, flags, answer, {
    printsId: progress.printsId && !plan.outputs.some(({ target }) => target?.kind === 'stdout'),
    ref,
  })
  return true
}

/**
 * Runs a build, and serves its files, secrets and SSH agents to the daemon until it ends.
 * @throws `peer-call-failed` if the build fails; `failureOf` decodes the details
 */
export async function runBuild(
  context: CliContext,
  builder: Builder,
  buildRequest: SolverBuildRequest,
  onStatus: (status: BuildStatus) => void,
): Promise<SolveResult & { readonly plan: Plan; readonly ref: string }> {
  const { client, worker } = builder
  const { path, flags } = buildRequest
  const plan = await planBuild(context, worker, buildRequest)
  const { options, outputs, caches, call } = plan
  await using agents = new SshAgents(context)
  for (const text of sshAgentSpecs(path, flags, context)) await agents.add(text)
  using server = new SocketServer()
  agents.serve(server)
  await serveSession(server, context, plan)
  const ref = createId(new CryptoRandom())
  const frontend = frontendOf(options)
  const isDirect = builder.solvesDirectly && call === undefined
  const request = {
    ref,
    session: createId(new CryptoRandom()),
    ...(isDirect
      ? { frontend: frontend.frontend, frontendAttrs: { ...frontend.frontendOpt, ...inlineDefinition(plan.inputs) } }
      : { frontendAttrs: options }),
    sourcePolicy: await sourcePolicyFor(context, client),
    exporters: outputs.map(output => exporterOf(output, worker)),
    cache: { imports: caches.imports, exports: caches.exports },
    entitlements: [
      ...flags.allow.filter(text => text !== '' && text !== LOCAL_DELETE),
      ...(flags.network === 'host' ? ['network.host'] : []),
    ],
    internal: call !== undefined,
  }
  const deps = { client, clock: context.clock, signal: context.signal }
  // The daemon waits some seconds for the session, which may be too short for an SSH login.
  const opensSessionFirst = !isDirect || (await context.api().endpoint()).kind === 'ssh'
  const opening = openSession(context, builder, server, { id: request.session, inputs: plan.inputs })
  if (opensSessionFirst) await opening
  const solving = solve(deps, request, isDirect ? undefined : frontend, onStatus)
  // A build that fails at once waits too, so that its session is closed with the server.
  const [, solved] = await Promise.all([opening, solving.finally(() => opening)])
  indexCaches(caches, solved.answer)
  return { ...solved, plan, ref }
}

async function planBuild(
  context: CliContext,
  worker: BuildWorker,
  { path, flags, stdin, options: extraOptions }: SolverBuildRequest,
): Promise<Plan> {
  const call = readCall(flags)
  const given = frontendOptions(flags, context.environment, worker)
  const outputs = call === undefined ? readOutputs(context, flags) : []
  const caches = readCaches(context, flags, isTrue(given['build-arg:BUILDKIT_INLINE_CACHE']))
  const secrets = readSecrets(flags, context.environment, (_text, name) =>
    printError(context, `WARNING: the environment has no ${name}, so its secret is empty`),
  )
  const inputs = await readInputs(path, flags, stdin)
  const imports = caches.imports.map(({ type, attrs }) => ({ Type: type, Attrs: attrs }))
  const options = {
    ...given,
    ...inputs.options,
    ...extraOptions,
    ...(imports.length === 0 ? {} : { 'cache-imports': JSON.stringify(imports) }),
    ...(call === undefined ? {} : { requestid: `frontend.${call.name}` }),
  }
  const exported = outputs.flatMap(({ target }) =>
    target?.kind === 'layout' ? [{ id: 'export', layout: new OciLayout(target.path), isWritable: true }] : [],
  )
  const layouts = [...inputs.layouts, ...caches.layouts, ...exported]
  return { options, inputs, outputs, caches, secrets, layouts, call }
}

/** Reads the source policy. Throws if the daemon lacks support, because it would silently ignore the policy. */
async function sourcePolicyFor(context: CliContext, client: Builder['client']): Promise<SourceRules | undefined> {
  const policy = readSourcePolicy(context.environment)
  if (policy === undefined || (await hasCapability(client, context.signal, 'source.policy'))) return policy
  throw new ShoalError('not-implemented', 'not-supported', `${SOURCE_POLICY_VARIABLE} needs a newer daemon`)
}

/** The --ssh values. Without any, a git context over SSH gets the user's default agent. */
function sshAgentSpecs(path: string, { ssh }: BuildFlags, { environment }: CliContext): readonly string[] {
  const isOverSsh = /^ssh:\/\/|^[\w.-]+@[\w.-]+:/.test(path)
  return ssh.length === 0 && isOverSsh && environment['SSH_AUTH_SOCK'] ? ['default'] : ssh.filter(text => text !== '')
}

function frontendOf(options: StringMap): { readonly frontend: string; readonly frontendOpt: StringMap } {
  const cmdline = options['build-arg:BUILDKIT_SYNTAX']
  if (cmdline === undefined) return { frontend: 'dockerfile.v0', frontendOpt: options }
  const [source = ''] = cmdline.trim().split(' ')
  if (source === '') throw badValue('build-arg', 'BUILDKIT_SYNTAX=', 'it names the image of a frontend')
  return { frontend: 'gateway.v0', frontendOpt: { ...options, source, cmdline } }
}

async function openSession(
  { api, signal }: CliContext,
  { prefix, query }: Builder,
  server: SocketServer,
  { id, inputs }: { readonly id: string; readonly inputs: BuildInputs },
): Promise<void> {
  const headers = {
    'x-docker-expose-session-uuid': id,
    // The daemon caches the folders under this key, and requests only changed files the next time.
    'x-docker-expose-session-sharedkey': sha256Hex(JSON.stringify([hostname(), ...inputs.folders])),
    'x-docker-expose-session-grpc-method': server.paths,
  }
  server.serve(await api().hijack(`${prefix}/session`, { query, headers, isUnversioned: true, signal }, 'h2c'))
}

function exporterOf({ type, attrs }: BuildOutput, { hasManifests, isShoal }: BuildWorker): BuildOutput {
  if (type !== 'image') return { type, attrs }
  // containerd's image store identifies an image by its manifest digest.
  return { type: 'moby', attrs: hasManifests && !isShoal ? { ...attrs, 'prefer-image-digest': 'true' } : attrs }
}

/** Does the export steps that the daemon leaves to the client: pushing, and tagging in OCI layouts. */
async function finishOutputs(
  context: CliContext,
  { outputs }: Plan,
  answer: StringMap,
  { worker, isQuiet }: { readonly worker: BuildWorker; readonly isQuiet: boolean },
): Promise<void> {
  for (const { attrs, target } of outputs) {
    const names = (attrs['name'] ?? '').split(',').filter(name => name !== '')
    // A daemon with `hasManifests` has pushed the image itself.
    if (isTrue(attrs['push']) && !worker.hasManifests)
      for (const name of names) await pushImage({ ...context, stdout: context.stderr }, name, { isQuiet })
    if (target?.kind !== 'layout') continue
    const descriptor = decodeJsonObject(answer['containerimage.descriptor'] ?? '') as Descriptor
    const layout = new OciLayout(target.path)
    if (names.length === 0) layout.put(descriptor, 'latest')
    for (const name of names.map(parseReference)) layout.put(descriptor, name.tag ?? 'latest', referenceKey(name))
  }
}

async function reportResult(
  context: CliContext,
  { iidfile, 'metadata-file': metadataFile }: BuildFlags,
  answer: StringMap,
  { printsId, ref }: { readonly printsId: boolean; readonly ref: string },
): Promise<void> {
  const id = answer['containerimage.config.digest'] ?? answer['containerimage.digest'] ?? ''
  if (printsId) print(context, id)
  if (iidfile !== undefined) await writeFile(iidfile, id)
  if (metadataFile === undefined) return
  const entries = Object.entries({ 'buildx.build.ref': `default/default/${ref}`, ...answer })
  const metadata = Object.fromEntries(entries.map(([name, text]) => [name, decodeJsonObject(text) ?? text]))
  await writeFile(metadataFile, JSON.stringify(metadata, undefined, 2))
}

/** Decodes a base64 JSON object in the daemon's response. Undefined for any other value. */
function decodeJsonObject(text: string): object | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(text, 'base64').toString())
    return typeof value === 'object' && value !== null ? value : undefined
  } catch {
    return undefined
  }
}
