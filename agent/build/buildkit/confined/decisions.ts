import type { ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import type { FrontendSolveRequest } from '../../../../src/api/generated/buildkit/gateway.ts'
import { CLUSTER_ALIAS_OPTION, CLUSTER_IMAGE_OPTION } from '../../../../src/api/engine/pushed-image-json.ts'
import { NO_REPOSITORIES } from '../../deployer-refusal.ts'

/** What a deployer's build may ask for: what `shoal up` needs. Whatever has no row here is refused. */
export type Decision<T = string> = 'allowed' | Refusal<T>
export type Decisions<T = string> = Readonly<Record<string, Decision<T>>>

export interface Refusal<T> {
  /** As users know it; absent: by its name. */
  readonly what?: string
  readonly remedy?: string
  /** Values that are allowed after all. */
  readonly unless?: (value: T) => boolean
}

const REFUSED = {}
const PRIVILEGES = {
  what: 'entitlements',
  remedy: 'remove build.network: host, build.privileged and build.entitlements',
}
/** They name layers by digest, and the builder would take those that it has of other stacks. */
const CACHES = { what: 'build.cache_from or build.cache_to', remedy: 'remove them: the builder keeps a cache' }
/** They are told about the builder's own images. */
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
  // `shoal` asks it only before it sends a policy.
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
  // By OPTIONS and EXPORTERS.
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
  // For all callers, a gateway may name only the built-in language.
  frontend: { what: 'another frontend', unless: name => name === 'dockerfile.v0' || name === 'gateway.v0' },
  // By OPTIONS.
  frontendOpt: 'allowed',
  allowResultReturn: 'allowed',
  allowResultArrayRef: 'allowed',
  evaluate: 'allowed',
  definition: LLB,
  frontendInputs: LLB,
  cacheImports: CACHES,
  sourcePolicies: POLICIES,
}

/** By the rows of FRONTEND_OPTIONS. */
export const OPTIONS: Decisions = {
  filename: 'allowed',
  target: 'allowed',
  platform: 'allowed',
  'multi-platform': 'allowed',
  'build-arg:*': 'allowed',
  'label:*': 'allowed',
  'attest:*': 'allowed',
  'image-resolve-mode': 'allowed',
  [CLUSTER_IMAGE_OPTION]: 'allowed',
  [`${CLUSTER_ALIAS_OPTION}*`]: 'allowed',
  'no-cache': 'allowed',
  'add-hosts': 'allowed',
  'shm-size': 'allowed',
  source: 'allowed',
  cmdline: 'allowed',
  context: { what: 'a URL or a repository as its context', remedy: 'name a folder in build.context' },
  // An OCI layout names layers by digest, as caches do.
  'context:*': {
    what: 'a URL, a repository or an OCI layout as a context',
    remedy: NO_REPOSITORIES,
    unless: value => /^(local:|docker-image:\/\/)/.test(value),
  },
  'force-network-mode': {
    what: "the host's network",
    remedy: 'remove build.network',
    unless: mode => mode === 'none' || mode === 'sandbox',
  },
  // Others let a step lock memory, or run before the host's services.
  ulimit: {
    what: 'other ulimits than nofile, nproc, core and stack',
    unless: list => list.split(',').every(limit => /^(nofile|nproc|core|stack)=/.test(limit)),
  },
  'cache-from': CACHES,
  'cache-imports': CACHES,
  // It would leave the limits of all steps.
  'cgroup-parent': REFUSED,
  'local-sessionid:*': REFUSED,
  'sharedkey:localdir:*': REFUSED,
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

/** By their types, with their attributes. A name in the builder's store could replace an image that others run. */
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

/** Whether a field of a message has its default. */
export function isEmpty(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.keys(value).length === 0 : !value
}
