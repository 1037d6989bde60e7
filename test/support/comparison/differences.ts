/**
 * The permitted differences from Compose. Each is a row of the table in docs/reference/stack-files.md, under the same
 * subject, and says what Shoal must show instead.
 */
import { statSync } from 'node:fs'
import type { ServiceFacts } from './observe.ts'
import { habitsOf, hasHealthCheck, replicasOf } from './project.ts'
import type { Mount, Project, Service, Step } from './project.ts'
import { applicationOf, kindOf, mountsOf, needsOf, type MountKind } from './stand-ins.ts'

/** One fact of one service at one moment. The service is empty for the outcome of `up`. */
export interface Case {
  readonly project: Project
  readonly hosts: number
  /** The life so far. The present step is the last. */
  readonly steps: readonly Step[]
  /** `disturbed`: a fault has happened or a version is broken, and the user has not put it right yet. */
  readonly phase: 'disturbed' | 'settled'
  readonly name: string
  readonly service: Service
  readonly subject: string
  readonly underCompose: string | undefined
  /** The service's facts at Shoal's previous settled moment. */
  readonly before: ServiceFacts
  /** What `up` printed last. */
  readonly output: string
}

/** The value that Shoal must show, or a test of it. */
export type Expected = string | undefined | ((actual: string | undefined) => boolean)
/** @returns nothing if the row is not about this fact */
type Row = (given: Case) => { readonly expected: Expected } | undefined

const ANY = { expected: () => true }
/** For a row whose subject no stand-in can tell, or that the comparison's own measures already allow for. */
const UNSEEN: Row = () => undefined
const PLACEHOLDER = /^\/(.*\/)?\.(gitkeep|gitignore|keep)=/
const THROWAWAY_PATH = /\/(node_modules|\.?cache|tmp)(\/|$)|\/(build|dist|target)$/

export const DIFFERENCES: Readonly<Record<string, Row>> = {
  'a service that exited with 0 and is not set to restart': given =>
    given.subject === 'restarted' && isJob(given) ? { expected: 'no' } : undefined,

  'no `restart`': given => {
    const { project, service, underCompose = '' } = given
    if (!isStateAfterFault(given)) return undefined
    if (underCompose === 'stopped' && policyOf(service) === undefined) return serving(given)
    if (underCompose !== 'lacks a dependency') return undefined
    return Object.values(project.model.services).some(each => policyOf(each) === 'no') ? ANY : serving(given)
  },

  'a failing health check': given => {
    const { project, steps, service, underCompose = '' } = given
    if (!isStateAfterFault(given)) return undefined
    // Whether enough checks fall into the seconds for which a dependency is away is chance.
    const [name = ''] = needsOf(project.model, applicationOf(project.model) ?? '')
    const away = project.model.services[name] ?? {}
    if (steps.at(-1) === 'away' && hasHealthCheck(away) && policyOf(away) === 'no') return ANY
    if (!underCompose.includes('hangs') || !hasHealthCheck(service)) return undefined
    return policyOf(service) === 'no' ? { expected: 'stopped' } : serving(given)
  },

  'an update': UNSEEN,

  'a failed deployment': given => {
    const { steps, phase, subject, before } = given
    if (steps.at(-1) !== 'broken' || phase !== 'disturbed') return undefined
    // A rollback runs no job again, so the last run may be the failed one.
    if (isJob(given)) return ANY
    return { expected: subject === 'outcome' ? 'failed' : before[subject] }
  },

  '`depends_on` a job': UNSEEN,
  'a restart': given => {
    const { project, service, steps, underCompose } = given
    const owner = project.model.services[/^service:(.*)/.exec(service.network_mode ?? '')?.[1] ?? '']
    // After a reboot, dockerd gives up on a sidecar that it happens to start before its owner.
    const isLeft = steps.at(-1) === 'reboot' && isStateAfterFault(given) && underCompose === 'stopped'
    if (owner === undefined || !isLeft || policyOf(service) === 'no') return undefined
    return policyOf(owner) === 'no' ? ANY : serving(given)
  },

  'the default host name': UNSEEN,

  'a relative mount': given => {
    const { name, project, service, subject, underCompose = '' } = given
    // A folder with only a placeholder counts as empty, also when it is seen through the mount above it.
    if (subject.startsWith('files in ') && underCompose.match(/\S+/g)?.every(file => PLACEHOLDER.test(file)))
      return { expected: actual => actual === '' || actual === underCompose }
    const source = mountOf(given, 'shipped')?.source
    if (source === undefined || !subject.startsWith('access to ')) return undefined
    if (habitsOf(project.model, name).includes('writes-configuration')) return undefined
    const isCopy = statSync(source).isFile() || service.deploy?.placement?.max_replicas_per_node !== undefined
    return isCopy ? { expected: actual => actual === 'ro' || actual === given.underCompose } : undefined
  },

  'an absolute path, a device, the Docker socket or `host-gateway`': ({ project, hosts, subject, name, output }) => {
    const gateway = subject.replace('answer of ', '')
    if (output.includes(`services.${name}.extra_hosts: ${gateway} leads to whichever node`)) return ANY
    const shown = project.model.services[/^socket shows (.*)/.exec(subject)?.[1] ?? '']
    const isScaled = Object.values(project.model.services).some(
      each =>
        replicasOf(each) > 1 && (each === shown || each.volumes?.some(mount => kindOf(project, mount) === 'socket')),
    )
    return shown !== undefined && hosts > 1 && isScaled ? ANY : undefined
  },

  'a named volume': UNSEEN,

  "an anonymous volume, or the image's `VOLUME`": given => {
    const { service, steps, subject, before } = given
    const target = mountOf(given, 'anonymous')?.target
    if (target === undefined || !subject.startsWith('rows in ')) return undefined
    if (replicasOf(service) > 1 || THROWAWAY_PATH.test(target)) return ANY
    const kept = before[subject]?.split(' ').filter(row => row !== '') ?? []
    const isKept = (actual = ''): boolean =>
      actual.split(' ').length > kept.length && kept.every(row => actual.includes(row))
    return steps.includes('down') ? { expected: isKept } : undefined
  },

  "a service's name": UNSEEN,
  'a long or dotted service name': UNSEEN,
  '`driver: bridge`': UNSEEN,
  'a published port': UNSEEN,
  '`{{…}}` in a variable': ({ subject, underCompose = '' }) =>
    subject.startsWith('$') && /\{\{.*\.(Service|Node|Task)/.test(underCompose) ? ANY : undefined,
  'a volume whose `device` is in the project, unless your computer is the only node': UNSEEN,
}

/** What Shoal must show: what Compose showed, unless a row says otherwise. */
export function expectedOf(given: Case): Expected {
  const permitted = Object.values(DIFFERENCES).flatMap(row => row(given) ?? [])
  return permitted[0] === undefined ? given.underCompose : permitted[0].expected
}

export function isMet(expected: Expected, actual: string | undefined): boolean {
  return typeof expected === 'function' ? expected(actual) : expected === actual
}

function isJob({ project, name }: Case): boolean {
  return habitsOf(project.model, name).includes('job')
}

function isStateAfterFault(given: Case): boolean {
  return given.subject === 'state' && given.phase === 'disturbed' && given.steps.at(-1) !== 'broken' && !isJob(given)
}

function serving({ service }: Case): { readonly expected: string } {
  return { expected: Array.from({ length: replicasOf(service) }, () => 'serves').join(', ') }
}

function policyOf({ restart, deploy }: Service): string | undefined {
  const condition = deploy?.restart_policy?.condition
  return condition === 'none' ? 'no' : (condition ?? restart)
}

/** The mount that the fact is about, if it is of this kind. */
function mountOf({ project, service, subject }: Case, kind: MountKind): Mount | undefined {
  return mountsOf(service).find(mount => subject.endsWith(` ${mount.target}`) && kindOf(project, mount) === kind)
}
