/** A deployment is all or nothing, and a rollback returns to a version that ran. */
import assert from 'node:assert/strict'
import type { StackRevision } from '../../../../../src/api/engine/stack-json.ts'
import type { Secret, Service } from '../../../../../src/api/engine/swarm-json.ts'
import type { Output } from '../../../../support/lab.ts'
import { untilPasses, type Cluster } from './cluster.ts'
import { DATABASE, isGood, STACK, versionOf, WEB } from './stack-file.ts'
import type { Command, Release } from './story.ts'

/** What the managers have stored of the stack. */
export interface Stored {
  readonly services: readonly Service[]
  readonly secrets: readonly Secret[]
  readonly revisions: readonly StackRevision[]
}

export async function readStored(cluster: Cluster): Promise<Stored> {
  return untilPasses('the stack can be read', async () => ({
    services: await cluster.get<Stored['services']>('/services'),
    secrets: await cluster.get<Stored['secrets']>('/secrets'),
    revisions: await cluster.get<Stored['revisions']>(`/shoal/stacks/${STACK}/revisions`),
  }))
}

export interface Outcome {
  readonly output: Output
  readonly before: Stored
  readonly after: Stored
  /** The versions of which a task has run. */
  readonly versionsRun: ReadonlySet<string>
}

/** @throws AssertionError */
export function checkCommand(command: Command, outcome: Outcome): void {
  const { output, after, versionsRun } = outcome
  if (command.kind === 'deploy-mistake') checkRefusal(command, outcome)
  if (command.kind === 'deploy' || command.kind === 'rotate-secret') checkAllOrNothing(command, outcome)
  if ((command.kind === 'rollback-stack' || command.kind === 'rollback-last-good') && output.status === 0) {
    const version = versionOf(serviceIn(after, WEB).Spec?.TaskTemplate)
    assert(isGood(version) && versionsRun.has(version), `${command.kind} returned to ${version}, which never ran`)
  }
}

function serviceIn({ services }: Stored, name: string): Service {
  return services.find(({ Spec }) => Spec?.Name === name) ?? assert.fail(`there is no service ${name}`)
}

function checkRefusal({ version }: Release, { output, before, after }: Outcome): void {
  assert.notEqual(output.status, 0, `the stack file of ${version} was accepted`)
  assert(!JSON.stringify(after).includes(version), `the refused ${version} is in a service or a revision`)
  // An update that is under way may roll back by itself at any moment.
  const web = serviceIn(before, WEB)
  const isCalm = web.UpdateStatus?.State?.endsWith('completed') === true
  const content = ({ services, secrets }: Stored): unknown => ({
    specs: Object.fromEntries(services.map(({ ID = '', Spec }) => [ID, ID === web.ID && !isCalm ? undefined : Spec])),
    secrets: isCalm ? secrets : secrets.map(({ Spec }) => Spec?.Name),
  })
  assert.deepEqual(content(after), content(before))
}

function checkAllOrNothing({ version, secret }: Release, { output, after }: Outcome): void {
  const [web, database] = [serviceIn(after, WEB), serviceIn(after, DATABASE)]
  const isDeployed = ({ Spec }: Service): boolean =>
    Spec?.Labels?.['version'] === version && Spec.Labels['secret'] === secret
  if (output.status === 0) assert(isDeployed(database), `${DATABASE} lacks the acknowledged deployment of ${version}`)
  if (web.UpdateStatus?.State?.startsWith('rollback') !== true)
    assert.equal(isDeployed(web), isDeployed(database), `only one service has the deployment of ${version}`)
}
