import {
  CLUSTER_ALIAS_OPTION,
  DOCKERFILE_OPTION,
  DOCKERIGNORE_OPTION,
  PUSHED_IMAGE_OPTION,
  SAME_IMAGES_OPTION,
} from '../../../../src/api/engine/pushed-image-json.ts'
import type { ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import type { FrontendSolveRequest } from '../../../../src/api/generated/buildkit/gateway.ts'
import { GIT_REPOSITORY_REMEDY, notForDeployers } from '../../deployer-refusal.ts'
import { outputType } from '../../export/output.ts'
import { rowOf } from '../control/option-table.ts'
import type { FrontendOptions } from '../frontend/frontend-request.ts'

/**
 * Whether a deployer's build may use a feature. The tables allow only what `shoal up` needs, and anything without a row
 * is refused.
 */
type Decision<T = string> = 'allowed' | Refusal<T>
type Decisions<T = string> = Readonly<Record<string, Decision<T>>>

export interface Refusal<T> {
  /** The feature's name in the error message. Defaults to the name of the field, option or method. */
  readonly what?: string
  readonly remedy?: string
  /** Returns true for values that are allowed as an exception. */
  readonly unless?: (value: T) => boolean
}

const REFUSED = {}
const PRIVILEGES = {
  what: 'entitlements',
  remedy: 'remove build.network: host, build.privileged and build.entitlements',
}
/**
 * Imported and exported caches are refused: they name layers by digest, so the builder would reuse layers that it holds
 * for other stacks.
 */
const CACHES = { what: 'build.cache_from or build.cache_to', remedy: 'remove them: the builder keeps a cache' }
/** A source policy would receive details of the builder's own images. */
const POLICIES = { what: 'a source policy', remedy: 'unset EXPERIMENTAL_BUILDKIT_SOURCE_POLICY' }
const LLB = { what: 'a graph of operations (LLB)' }

export const METHODS: Decisions<never> = {
  'moby.buildkit.v1.Control/ListWorkers': 'allowed',
  'moby.buildkit.v1.Control/Solve': 'allowed',
  'moby.buildkit.v1.Control/Status': 'allowed',
  'moby.buildkit.v1.Control/Info': REFUSED,
  'moby.buildkit.v1.Control/Session': REFUSED,
  // These are about the builds of all stacks.
  'moby.buildkit.v1.Control/DiskUsage': REFUSED,
  'moby.buildkit.v1.Control/Prune': REFUSED,
  'moby.buildkit.v1.Control/ListenBuildHistory': REFUSED,
  'moby.buildkit.v1.Control/UpdateBuildHistory': REFUSED,
  'moby.buildkit.v1.frontend.LLBBridge/Solve': 'allowed',
  'moby.buildkit.v1.frontend.LLBBridge/Return': 'allowed',
  // `shoal` calls Ping only before it sends a policy.
  'moby.buildkit.v1.frontend.LLBBridge/Ping': POLICIES,
  'moby.buildkit.v1.frontend.LLBBridge/Evaluate': REFUSED,
  'moby.buildkit.v1.frontend.LLBBridge/ReadFile': REFUSED,
  'moby.buildkit.v1.frontend.LLBBridge/ReadDir': REFUSED,
  'moby.buildkit.v1.frontend.LLBBridge/StatFile': REFUSED,
}

type Fields<M> = { readonly [K in keyof M]-?: Decision<NonNullable<M[K]>> }

export const SOLVE_FIELDS: Fields<ControlSolveRequest> = {
  ref: 'allowed',
  session: 'allowed',
  compatibilityVersion: 'allowed',
  // The contents of these two are checked against OPTIONS and EXPORTERS.
  frontendAttrs: 'allowed',
  exporters: 'allowed',
  cache: {
    ...CACHES,
    unless: ({ exports, ...others }) =>
      exports.every(({ type }) => type === 'inline') && Object.values(others).every(isEmpty),
  },
  entitlements: PRIVILEGES,
  definition: LLB,
  frontendInputs: LLB,
  frontend: REFUSED,
  oldExporter: REFUSED,
  oldExporterAttrs: REFUSED,
  enableSessionExporter: REFUSED,
  proxyNetwork: REFUSED,
  internal: POLICIES,
  sourcePolicy: POLICIES,
  sourcePolicySession: POLICIES,
}

export const FRONTEND_FIELDS: Fields<FrontendSolveRequest> = {
  // gateway.v0 normally runs a frontend image. It is safe here, because Shoal accepts it only for the Dockerfile
  // frontend, which is built in.
  frontend: { what: 'another frontend', unless: name => name === 'dockerfile.v0' || name === 'gateway.v0' },
  // The contents are checked against OPTIONS.
  frontendOpt: 'allowed',
  allowResultReturn: 'allowed',
  allowResultArrayRef: 'allowed',
  evaluate: 'allowed',
  definition: LLB,
  frontendInputs: LLB,
  cacheImports: CACHES,
  sourcePolicies: POLICIES,
}

/** One decision for each row of FRONTEND_OPTIONS. */
export const OPTIONS: Decisions = {
  filename: 'allowed',
  target: 'allowed',
  platform: 'allowed',
  'multi-platform': 'allowed',
  'build-arg:*': 'allowed',
  'label:*': 'allowed',
  'attest:*': 'allowed',
  'image-resolve-mode': 'allowed',
  [PUSHED_IMAGE_OPTION]: 'allowed',
  [`${CLUSTER_ALIAS_OPTION}*`]: 'allowed',
  'no-cache': 'allowed',
  'add-hosts': 'allowed',
  'shm-size': 'allowed',
  source: 'allowed',
  cmdline: 'allowed',
  context: { what: 'a URL or a repository as its context', remedy: 'name a folder in build.context' },
  // An OCI layout is refused because it names layers by digest, which would give access to other stacks' layers.
  'context:*': {
    what: 'a URL, a repository or an OCI layout as a context',
    remedy: GIT_REPOSITORY_REMEDY,
    unless: value => /^(local:|docker-image:\/\/)/.test(value),
  },
  'force-network-mode': {
    what: "the host's network",
    remedy: 'remove build.network',
    unless: mode => mode === 'none' || mode === 'sandbox',
  },
  // Other ulimits let a step lock memory, or take priority over the host's services.
  ulimit: {
    what: 'other ulimits than nofile, nproc, core and stack',
    unless: list => list.split(',').every(limit => /^(nofile|nproc|core|stack)=/.test(limit)),
  },
  'cache-from': CACHES,
  'cache-imports': CACHES,
  // A step in another cgroup would escape the resource limits that all steps share.
  'cgroup-parent': REFUSED,
  'local-sessionid:*': REFUSED,
  'sharedkey:localdir:*': REFUSED,
  [DOCKERFILE_OPTION]: REFUSED,
  [DOCKERIGNORE_OPTION]: REFUSED,
  [SAME_IMAGES_OPTION]: REFUSED,
  contextkey: REFUSED,
  dockerfilekey: REFUSED,
  contextsubdir: REFUSED,
  hostname: REFUSED,
  memory: REFUSED,
  memswap: REFUSED,
  cpushares: REFUSED,
  cpuperiod: REFUSED,
  cpuquota: REFUSED,
  cpusetcpus: REFUSED,
  cpusetmems: REFUSED,
  requestid: REFUSED,
  'frontend.caps': REFUSED,
  'vcs:*': REFUSED,
  'input:*': REFUSED,
  'input-metadata:*': REFUSED,
}

/**
 * Decisions by exporter type, made on its attributes. Local tags are refused because one could replace an image that
 * others run.
 */
export const EXPORTERS: Decisions<Readonly<Record<string, string>>> = {
  image: {
    what: 'names on the builder, or options of outputs',
    remedy: 'remove build.tags',
    unless: ({ name, push, store, ...others }) =>
      isEmpty(others) && (name === undefined || (push === 'true' && store === 'false')),
  },
  oci: REFUSED,
  docker: REFUSED,
  local: REFUSED,
  tar: REFUSED,
}

/** Whether a protobuf field has its zero value, and so counts as unset. */
function isEmpty(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.keys(value).length === 0 : !value
}

/** @throws `out-of-scope` (permission-denied) */
export function checkDeployerSolve(request: ControlSolveRequest): void {
  checkOptions(request.frontendAttrs)
  checkFields(request, SOLVE_FIELDS)
  for (const { type, attrs } of request.exporters)
    enforceDecision(rowOf(outputType(type), EXPORTERS), attrs, `an output of type ${type}`)
}

/** @throws `out-of-scope` (permission-denied) */
export function checkDeployerFrontend(request: FrontendSolveRequest): void {
  checkOptions(request.frontendOpt)
  checkFields(request, FRONTEND_FIELDS)
  // `shoal up` names the resulting image in this option, so a request without it comes from another client.
  if (!request.frontendOpt[PUSHED_IMAGE_OPTION]) throw notForDeployers('another client', 'build with "shoal up"')
}

/** @throws `out-of-scope` (permission-denied) */
export function enforceDecision<T>(decision: Decision<T> | undefined, value: T, name: string): void {
  if (decision === 'allowed' || decision?.unless?.(value) === true) return
  throw notForDeployers(decision?.what ?? name, decision?.remedy)
}

function checkOptions(options: FrontendOptions): void {
  for (const [name, value] of Object.entries(options))
    enforceDecision(rowOf(name, OPTIONS), value, `the option ${name}`)
}

function checkFields(message: object, fields: Decisions<never>): void {
  for (const [name, value] of Object.entries(message))
    if (!isEmpty(value)) enforceDecision(rowOf(name, fields), value as never, `the field ${name}`)
}
