/** Finds changes that need confirmation: data loss, downgrades, unset variables, or another project's stack. */
import { isDeepStrictEqual } from 'node:util'
import type { StackChange, StackOrigin, StackPlan, StackRequest } from '../../api/engine/stack-json.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { conflictText } from '../../api/swarm/trouble/port-texts.ts'
import { isNewerTag } from '../../api/swarm/labels/version-tags.ts'
import { STACK_IMAGE_LABEL } from '../../api/swarm/stack.ts'
import { someNames } from '../../api/swarm/trouble/new-trouble.ts'
import { pinnedHosts } from '../../api/swarm/volume/data-mounts.ts'
import { asWritten } from '../../api/swarm/secret-variables.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { splitPair } from '../../base/text/parse-values.ts'
import { printableLine } from '../../base/text/printable.ts'
import { hasRemoteCode } from '../../client/api-client.ts'
import { hasText, captureText } from '../../client/error-text.ts'
import { isDisposable } from '../../compose/project/adapt-services.ts'
import { isHostData } from '../../compose/project/host-data.ts'
import { confirm, isInteractive } from '../ask.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { hasImageDrifted, imageIn, parseImage } from '../stack/pin-request.ts'
import { askGit, readPerson } from '../stack/read-person.ts'

type Mount = NonNullable<NonNullable<NonNullable<ServiceSpec['TaskTemplate']>['ContainerSpec']>['Mounts']>[number]

/** A risky change, which the user must confirm before it is deployed. */
export interface Risk {
  readonly kind: 'foreign' | 'data' | 'downgrade' | 'variables' | 'unset' | 'interruption' | 'port' | 'folder'
  readonly text: string
}

export class UnconfirmedRisksError extends ShoalError {
  readonly risks: readonly Risk[]

  constructor(risks: readonly Risk[]) {
    super('failed-precondition', 'not-confirmed', 'nothing was deployed; if this is intended, add --yes')
    this.risks = risks
  }
}

/** The names of the stack's services that the request does not have. */
export function orphansOf(request: StackRequest, deployed: readonly Service[]): readonly string[] {
  const wanted = new Set((request.Services ?? []).map(({ Name = '' }) => Name.toLowerCase()))
  return deployed.map(({ Spec }) => Spec?.Name ?? '').filter(name => !wanted.has(name.toLowerCase()))
}

/**
 * Reports a risk if the stack has none of the file's services.
 * @param unselected the file's services that this deployment skips
 */
export function foreignStackRisks(
  stack: string,
  request: StackRequest,
  deployed: readonly Service[],
  unselected: readonly string[],
): readonly Risk[] {
  const foreignServices = orphansOf(request, deployed).filter(name => !unselected.includes(name))
  if (deployed.length === 0 || foreignServices.length < deployed.length) return []
  return [
    { kind: 'foreign', text: `the stack ${stack} has none of these services: it may be another project's (see -p)` },
  ]
}

export function portRisks({ Ports }: StackPlan): readonly Risk[] {
  return (Ports?.Conflicts ?? []).map(conflict => ({ kind: 'port', text: conflictText(conflict) }))
}

/** The changes in a plan that need confirmation, mostly because a service would lose access to its data. */
export async function risksOf(
  context: CliContext,
  plan: StackPlan,
  request: StackRequest,
  deployed: readonly Service[],
): Promise<readonly Risk[]> {
  const serviceWarnings = plan.Changes.filter(({ Kind }) => Kind === 'service').map(async change => {
    const service = deployed.find(({ Spec }) => Spec?.Name === change.Name)
    if (service === undefined || change.Action === 'none') return []
    const wanted =
      request.Services?.find(({ Name }) => Name === change.Name) ?? findRenamedService(service, request, deployed)
    const lost = (change.Restarts ?? 0) > 0 ? await anonymousVolumes(context, service) : []
    return [
      ...detachedMountWarnings(change, service.Spec, wanted),
      ...changedDriverOptions(service.Spec, wanted),
      ...unpinnedHostPaths(service.Spec, wanted),
      ...lost.map(
        path =>
          `${change.Name} has ${path} in a volume without a name, whose data ends with its task. To keep such data ` +
          'from now on, mount a named volume there',
      ),
    ]
  })
  return [
    ...(await interruptedServices(context, plan, deployed)).map((name): Risk => ({
      kind: 'interruption',
      text: `${name} is still initialising its data, which a stop may leave incomplete`,
    })),
    ...[...new Set((await Promise.all(serviceWarnings)).flat())].map(text => ({ kind: 'data', text }) as const),
  ]
}

/** Finds services that the file would downgrade after an automatic or manual update to a newer image. */
export async function downgradesOf({ Services }: StackRequest, deployed: readonly Service[]): Promise<readonly Risk[]> {
  const risks: Risk[] = []
  for (const wanted of Services ?? []) {
    const service = deployed.find(({ Spec }) => Spec?.Name === wanted.Name)
    const lastFileImage = service?.Spec?.Labels?.[STACK_IMAGE_LABEL]
    const [from, to] = [imageIn(service?.Spec).tag, imageIn(wanted).tag]
    if (lastFileImage === undefined || from === parseImage(lastFileImage).tag || !isNewerTag(from, to)) continue
    // If the file's image is unchanged, the service keeps any newer image that its update policy allows.
    if (lastFileImage === wanted.Labels?.[STACK_IMAGE_LABEL] && !(await hasImageDrifted(wanted, service))) continue
    const text =
      `${wanted.Name} runs ${from}, and would go back to ${to}, which may not read the newer version's data. ` +
      `To stay, write ${from} in the file`
    risks.push({ kind: 'downgrade', text })
  }
  return risks
}

/** Finds the new service that takes over the most mounts of a removed service, which suggests a rename. */
function findRenamedService(
  { Spec }: Service,
  request: StackRequest,
  deployed: readonly Service[],
): ServiceSpec | undefined {
  const countLostMounts = (spec: ServiceSpec): number => detachedMountWarnings({ Name: '' }, Spec, spec).length
  return request.Services?.filter(spec => !deployed.some(each => each.Spec?.Name === spec.Name)).sort(
    (a, b) => countLostMounts(a) - countLostMounts(b),
  )[0]
}

/** Warns about anonymous volumes right after a deployment, while they hold no data to lose yet. */
export async function warnOfAnonymousVolumes(context: CliContext, services: readonly Service[]): Promise<void> {
  const found = await Promise.all(services.map(async service => anonymousVolumes(context, service)))
  for (const [at, paths] of found.entries())
    for (const path of paths)
      printError(
        context,
        `Warning: the image of ${services[at]?.Spec?.Name} has VOLUME ${path}, whose data ends with its task. ` +
          'To keep it, mount a named volume there',
      )
}

/** Adds advice to the error for a published port that another service already uses. */
export function withPortConflictHint(error: unknown, stack: string): unknown {
  if (!(error instanceof ShoalError) || !hasRemoteCode(error, 'port-in-use')) return error
  const [ownService = '', conflictingService = ''] = captureText(error, 'portConflict')
  const remedy = conflictingService.startsWith(`${stack}_`)
    ? 'If the service was renamed, add --prune.'
    : `${conflictingService} is not in the stack ${stack}: publish another port for ${ownService}. ` +
      `If only the folder was renamed, give ` +
      'the name of its stack with -p.'
  return new ShoalError(error.kind, error.code, `${error.message}\n${remedy}`, { cause: error })
}

/** @throws ShoalError `not-confirmed` */
export async function confirmRisks(
  context: CliContext,
  risks: readonly Risk[],
  skipsConfirmation: boolean,
): Promise<void> {
  if (risks.length === 0) return
  for (const { text } of risks) printError(context, `Warning: ${text}`)
  if (skipsConfirmation || (isInteractive(context) && (await confirm(context, 'Deploy anyway?')))) return
  throw new UnconfirmedRisksError(risks)
}

function detachedMountWarnings(
  { Name, Volumes = [] }: Pick<StackChange, 'Name' | 'Volumes'>,
  before: Service['Spec'],
  after: ServiceSpec | undefined,
): readonly string[] {
  const isKept = (old: Mount): boolean =>
    mountsOf(after).some(
      ({ Type, Source, Target, VolumeOptions }) =>
        Type === old.Type &&
        Source === old.Source &&
        mountPath(Target) === mountPath(old.Target) &&
        (VolumeOptions?.Subpath ?? '') === (old.VolumeOptions?.Subpath ?? ''),
    )
  const detached = mountsOf(before)
    .filter(({ Type, Source, ReadOnly }) => ['volume', 'cluster', 'bind'].includes(Type ?? '') && Source && !ReadOnly)
    .filter(mount => !isKept(mount))
    .map(({ Source, Target }) => `${Name} would no longer have ${Source} at ${Target}; the data is not deleted`)
  // Even with unchanged mounts, fewer replicas or a move to another node can leave a volume behind.
  return detached.length > 0
    ? detached
    : Volumes.filter(line => hasText(line, 'volumeLeftBehind')).map(line => `${Name}: ${line}`)
}

export function writableHostPaths(spec: Service['Spec']): readonly string[] {
  return mountsOf(spec).flatMap(({ Type, Source: source = '', ReadOnly }) =>
    isHostData({ type: Type ?? 'bind', source, read_only: ReadOnly === true }) ? source : [],
  )
}

/** Warnings for a service that writes to host paths and is no longer pinned to the node that has them. */
function unpinnedHostPaths(before: Service['Spec'], after: ServiceSpec | undefined): readonly string[] {
  const [was, is] = [before, after].map(spec => pinnedHosts(spec?.TaskTemplate?.Placement?.Constraints)[0])
  if (was === undefined || was === is) return []
  const remedy = `add the constraint node.hostname==${was}`
  return writableHostPaths(before)
    .filter(path => writableHostPaths(after).includes(path))
    .map(path => `${before?.Name} may leave node ${was}, which has its files in ${path}: ${remedy}`)
}

/** Warnings for changed `driver_opts`, which have no effect: an existing volume keeps its original options. */
function changedDriverOptions(before: Service['Spec'], after: ServiceSpec | undefined): readonly string[] {
  const optionsOf = ({ VolumeOptions }: Mount): object => ({ ...VolumeOptions?.DriverConfig?.Options })
  return mountsOf(after)
    .filter(mount =>
      mountsOf(before).some(old => old.Source === mount.Source && !isDeepStrictEqual(optionsOf(old), optionsOf(mount))),
    )
    .map(
      ({ Source }) =>
        `the new driver_opts of ${Source} have no effect on nodes that have the volume: give it another name`,
    )
}

function mountsOf(spec: Service['Spec']): readonly Mount[] {
  return spec?.TaskTemplate?.ContainerSpec?.Mounts ?? []
}

function mountPath(target: Mount['Target']): string {
  return (target ?? '').replace(/\/+$/, '')
}

/** The paths of a service's anonymous volumes (VOLUME in its image), whose data is deleted with the task. */
export async function anonymousVolumes(context: CliContext, { ID, Spec }: Service): Promise<readonly string[]> {
  const filters = JSON.stringify({ service: [ID], 'desired-state': ['running'] })
  const tasks = await context.api().get('/tasks', { filters })
  const id = tasks.find(({ Status }) => Status?.State === 'running')?.Status?.ContainerStatus?.ContainerID
  if (id === undefined) return []
  try {
    const { Mounts } = await context.api().get(`/containers/${id}/json`)
    const declared = new Set(mountsOf(Spec).map(({ Target }) => mountPath(Target)))
    return (Mounts ?? [])
      .filter(
        ({ Type, Destination = '' }) =>
          Type === 'volume' && !declared.has(mountPath(Destination)) && !isDisposable(Destination),
      )
      .map(({ Destination }) => Destination ?? '')
  } catch (error) {
    // The task has just ended, or its node is down.
    if (hasCode(error, 'api-error')) return []
    throw error
  }
}

/**
 * The variables that the Compose files use, by name: true if one has a value, false if it is empty, undefined if it is
 * unset.
 */
export type UsedVariables = ReadonlyMap<string, boolean | undefined>

/**
 * Reads the origin that is recorded with a revision: repository, commit, user and variable names. Outside a git
 * checkout, or without git, only the last two are known.
 */
export async function readOrigin(context: CliContext, folder: string, variables: UsedVariables): Promise<StackOrigin> {
  const git = (...args: readonly string[]): Promise<string> => askGit(context, folder, ...args)
  const [remote, prefix, status, subject, person] = await Promise.all([
    git('config', 'remote.origin.url'),
    git('rev-parse', '--show-prefix'),
    git('status', '--porcelain=v2', '--branch', '--untracked-files=no'),
    git('log', '-1', '--no-show-signature', '--format=%<(200,trunc)%s'),
    readPerson(context, folder),
  ])
  return {
    Repository: repositoryOf(remote),
    Folder: prefix.replace(/\/$/, ''),
    Commit: /^# branch\.oid ([0-9a-f]+)$/m.exec(status)?.[1] ?? '',
    Subject: printableLine(subject),
    Modified: /^[^#]/m.test(status),
    Person: person,
    Variables: [...variables].flatMap(([name, hasValue]) => (hasValue === true ? name : [])).sort(),
  }
}

/** Normalises a git remote URL to host and path. Drops credentials, such as a CI job's token. */
export function repositoryOf(remote: string): string {
  const address = remote.includes('://') ? remote : remote.replace(/^([^/]+?):\/?/, 'ssh://$1/')
  // A remote that is a local path does not identify the project.
  if (!URL.canParse(address) || address.startsWith('file:')) return ''
  const { hostname, pathname } = new URL(address)
  return `${hostname}${pathname.replace(/(\.git)?\/*$/, '')}`.toLowerCase()
}

/** Reports a risk if the stack was last deployed from another repository or subfolder. */
export function otherProjectRisks(stack: string, last: StackOrigin | undefined, now: StackOrigin | undefined): Risk[] {
  if (!last?.Repository || !now?.Repository) return []
  const [was, is] = [last, now].map(({ Repository, Folder }) => [Repository, Folder].filter(Boolean).join('/'))
  const text =
    `the stack ${stack} was deployed from ${was}${last.Person ? ` by ${last.Person}` : ''}, and this is ${is}. ` +
    'It would get the data of that project; for a stack of its own, give a name with -p'
  return was === is ? [] : [{ kind: 'foreign', text }]
}

/** Reports a risk if variables that had a value are now unset, as in a checkout without the git-ignored `.env`. */
export function lostVariableRisks(
  { Services }: StackRequest,
  used: UsedVariables,
  { origin, services }: { readonly origin: StackOrigin | undefined; readonly services: readonly Service[] },
): Risk[] {
  const isUnset = (name: string): boolean => used.has(name) && used.get(name) === undefined
  // Comparing the services' environments also covers stacks without a recorded origin, and variables that are passed
  // through from the shell.
  const emptied = (Services ?? []).flatMap(wanted => {
    const before = variablesOf(services.find(({ Spec }) => Spec?.Name === wanted.Name)?.Spec)
    return [...variablesOf(wanted)].flatMap(([name, value]) =>
      before.get(name) && (value === undefined || (value === '' && isUnset(name))) ? name : [],
    )
  })
  const lost = [...new Set([...(origin?.Variables.filter(isUnset) ?? []), ...emptied])]
  const [verb, them] = lost.length === 1 ? ['is', 'it'] : ['are', 'them']
  const text = `${someNames(lost)} had a value in the last deployment, and ${verb} not set now. Does .env lack ${them}?`
  return lost.length === 0 ? [] : [{ kind: 'variables', text }]
}

/**
 * Reports the variables that services would lose because an optional `env_file` is missing.
 * @param missing the missing file, by service name
 */
export function missingEnvFileRisks(
  { Services }: StackRequest,
  missing: ReadonlyMap<string, string>,
  deployed: readonly Service[],
): Risk[] {
  return (Services ?? []).flatMap(wanted => {
    const file = missing.get(wanted.Name ?? '')
    const [before, after] = [
      variablesOf(deployed.find(({ Spec }) => Spec?.Name === wanted.Name)?.Spec),
      variablesOf(wanted),
    ]
    const lost = [...before].flatMap(([name, value]) => (value && !after.has(name) ? name : []))
    if (file === undefined || lost.length === 0) return []
    return {
      kind: 'variables',
      text: `${wanted.Name} would lose ${someNames(lost)}, and its env_file ${file} is missing`,
    }
  })
}

/** Reports new `environment: [NAME]` entries without a value. A followed stack has no shell to take one from. */
export function unsetVariableRisks({ Services }: StackRequest, deployed: readonly Service[]): Risk[] {
  return (Services ?? []).flatMap(wanted => {
    const before = variablesOf(deployed.find(({ Spec }) => Spec?.Name === wanted.Name)?.Spec)
    const unset = [...variablesOf(wanted)].flatMap(([name, value]) =>
      value === undefined && !before.has(name) ? name : [],
    )
    if (unset.length === 0) return []
    return {
      kind: 'unset',
      text: `${wanted.Name} would start without ${someNames(unset)}: commit a value in .env, encrypted`,
    }
  })
}

/** The services whose tasks a plan would stop while they are initialising their data. */
async function interruptedServices(
  context: CliContext,
  plan: StackPlan,
  deployed: readonly Service[],
): Promise<readonly string[]> {
  const stopped = deployed.filter(
    ({ Spec }) =>
      mountsOf(Spec).length > 0 && plan.Changes.some(({ Name, Restarts }) => Name === Spec?.Name && Restarts),
  )
  if (stopped.length === 0) return []
  const filters = JSON.stringify({ service: stopped.map(({ ID }) => ID), 'desired-state': ['running'] })
  const tasks = (await context.api().get('/tasks', { filters })).filter(({ Status }) => Status?.Initializing)
  return stopped.filter(({ ID }) => tasks.some(({ ServiceID }) => ServiceID === ID)).map(({ Spec }) => Spec?.Name ?? '')
}

function variablesOf(spec: ServiceSpec | undefined | null): ReadonlyMap<string, string | undefined> {
  return new Map((asWritten(spec?.TaskTemplate?.ContainerSpec).Env ?? []).map(splitPair))
}
